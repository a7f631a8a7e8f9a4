# Installs or upgrades a fleet, and stops at the first machine that fails. See docs/guides/ansible.md.
#   ansible-playbook -i INVENTORY rollcall.yml -e rollcall_package=/PATH/rollcall_VERSION_amd64.deb

- name: Core nodes
  hosts: rollcall_core
  become: true
  gather_subset: [min]
  serial: 1
  max_fail_percentage: 0
  roles: [rollcall]

- name: Other hosts
  hosts: rollcall:!rollcall_core
  become: true
  gather_subset: [min]
  serial: "{{ rollcall_hosts_at_once | default(1) }}"
  max_fail_percentage: 0
  roles: [rollcall]
