- name: Find out what is left to do for rollcall-{{ rollcall_unit }}
  ansible.builtin.shell: |
    {% if rollcall_unit in rollcall_data %}
    [ -e {{ rollcall_data[rollcall_unit] }}/tls/machine.json ] || exec echo join
    {% endif %}
    systemctl is-active --quiet rollcall-{{ rollcall_unit }} || exec echo start
    started=$(TZ=UTC systemctl show --value --property=InactiveExitTimestamp rollcall-{{ rollcall_unit }})
    [ "$(date -r /etc/rollcall/rollcall.env +%s)" -le "$(date -d "$started" +%s)" ] || echo restart
  register: rollcall_next
  changed_when: false
  check_mode: false

- name: Join the cluster
  ansible.builtin.include_tasks: join.yml
  when: rollcall_next.stdout == 'join' and not ansible_check_mode

- name: Protect the majority
  ansible.builtin.import_tasks: majority.yml
  when: rollcall_next.stdout == 'restart' and rollcall_unit == 'server'

- name: Run rollcall-{{ rollcall_unit }} with the present settings
  ansible.builtin.systemd:
    name: rollcall-{{ rollcall_unit }}
    enabled: true
    state: "{{ 'restarted' if rollcall_next.stdout == 'restart' and rollcall_unit != 'guard' else 'started' }}"

- name: Delete the token of rollcall-{{ rollcall_unit }}, if an interrupted run has left it
  ansible.builtin.import_tasks: forget-token.yml
  when: rollcall_unit in rollcall_data
