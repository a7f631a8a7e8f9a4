# Comes before each restart, which must not cost the cluster its majority.

- name: Wait until all core nodes are healthy, before this one restarts
  ansible.builtin.shell: "! systemctl is-active --quiet rollcall-server || rollcall endpoint --cluster health"
  register: rollcall_members
  until: rollcall_members.rc == 0
  retries: 15
  delay: 2
  changed_when: false
  when: rollcall_is_core
