- name: Ask the host for its forwarding unit
  # The host's settings decide the address and the domains, and only systemd reads their files exactly.
  ansible.builtin.command: >-
    systemd-run --pipe --quiet --collect
    -p EnvironmentFile=-/etc/rollcall/rollcall.env -p EnvironmentFile=-/etc/rollcall/rollcall-host.env
    rollcall host --dns-print-forwarding systemd-resolved-link
  register: rollcall_forwarding
  changed_when: false
  check_mode: false

- name: Write the forwarding unit
  ansible.builtin.copy:
    content: "{{ rollcall_forwarding.stdout }}\n"
    dest: /etc/systemd/system/rollcall-resolved.service
    mode: "0644"
  register: rollcall_forwarder

- name: Run the forwarding unit
  ansible.builtin.systemd:
    name: rollcall-resolved
    enabled: true
    daemon_reload: "{{ rollcall_forwarder.changed }}"
    state: "{{ 'restarted' if rollcall_forwarder.changed else 'started' }}"
