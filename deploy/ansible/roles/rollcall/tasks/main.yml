# Every step asks the machine what is left to do, so the next run finishes one that was interrupted.

- name: Check the play
  ansible.builtin.assert:
    quiet: true
    that:
      - rollcall_package is defined
      - groups.rollcall_core | default([]) | length > 0
      - ansible_play_batch | intersect(groups.rollcall_core) | length <= 1
      - rollcall_variables | to_json is not search('\\\\n|_DATA_DIR')
    fail_msg: >-
      Set rollcall_package, list the core nodes in the group rollcall_core, run them with "serial: 1",
      and keep line breaks and data directories out of rollcall_settings.

- name: Check that the role would not take over an installation of another kind
  ansible.builtin.shell: |
    refuse() { echo "$1. See docs/reference/ansible.md." >&2; exit 1; }
    ours='/^# BEGIN ANSIBLE/,/^# END ANSIBLE/d'
    settings=$(sed -s "$ours" /etc/rollcall/rollcall.env /etc/rollcall/rollcall-server.env /etc/rollcall/rollcall-host.env 2>/dev/null)
    ! echo "$settings" | grep -qE '^ROLLCALL_(HOST_)?DATA_DIR=' || refuse "A data directory has been moved"
    ! echo "$settings" | tr -d "\"'" | grep '^ROLLCALL_VIRTUAL_RANGE=' | grep -qvxF {{ ('ROLLCALL_VIRTUAL_RANGE=' ~ rollcall_virtual_range) | quote }} ||
      {{ 'refuse "The machine has another virtual range"' if rollcall_virtual_range else 'true' }}
    ! systemctl is-active --quiet rollcall-agent rollcall-dns rollcall-proxy || refuse "The separate roles run"
    {% for unit, directory in rollcall_data.items() %}
    [ -e {{ directory }}/tls/machine.json ] || ! systemctl is-active --quiet rollcall-{{ unit }} || refuse "rollcall-{{ unit }} runs, but has not joined"
    {% endfor %}
  changed_when: false
  check_mode: false

- name: Install the package
  ansible.builtin.import_tasks: package.yml

- name: With --check, stop at a machine that lacks this package
  ansible.builtin.meta: end_host
  when: ansible_check_mode and rollcall_installed.rc != 0

- name: Write the settings
  ansible.builtin.blockinfile:
    path: /etc/rollcall/rollcall.env
    block: |
      {% for name, value in rollcall_variables | dictsort %}
      {{ name }}={{ (value | lower if value is boolean else value | string) | to_json(ensure_ascii=false) }}
      {% endfor %}
  # The lines around the block may hold a token or a password.
  diff: false

- name: Run the units
  ansible.builtin.include_tasks: unit.yml
  loop: "{{ rollcall_units }}"
  loop_control: { loop_var: rollcall_unit }

- name: Take daily backups
  ansible.builtin.systemd: { name: rollcall-backup.timer, enabled: true, state: started }
  when: rollcall_is_core

- name: Wait until the machine reaches the cluster
  ansible.builtin.command: rollcall get /rollcall/none
  register: rollcall_health
  until: rollcall_health.rc == 0
  retries: 30
  delay: 2
  changed_when: false
  check_mode: false

- name: Forward Rollcall's domain
  ansible.builtin.command: rollcall resolver setup
  register: rollcall_setup
  changed_when: rollcall_setup.stdout is match('wrote ')
  when: rollcall_resolved | bool and not ansible_check_mode
