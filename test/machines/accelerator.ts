// Some virtual machines offer a KVM that opens, but fails when a kernel boots. QEMU then pauses the guest forever.

import { execFile } from 'node:child_process';

const trialMs = 15_000;
const emptyMachine = '-cpu Nehalem -m 1G -no-reboot -display none -monitor none -serial none -nic none';

/** KVM if it boots this kernel, otherwise emulation. Without a disk, the kernel panics, which ends QEMU. */
export function acceleratorFor(kernel: string): Promise<'kvm' | 'tcg'> {
  const args = ['-accel', 'kvm', ...emptyMachine.split(' '), '-kernel', kernel, '-append', 'panic=-1'];
  return new Promise((resolve) => {
    // After SIGTERM, QEMU would exit with 0.
    const limit = { timeout: trialMs, killSignal: 'SIGKILL' } as const;
    execFile('qemu-system-x86_64', args, limit, (error) => resolve(error ? 'tcg' : 'kvm'));
  });
}
