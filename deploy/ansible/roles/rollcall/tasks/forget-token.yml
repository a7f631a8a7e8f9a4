- name: Delete the setting for the first start
  ansible.builtin.blockinfile:
    path: /etc/rollcall/rollcall-{{ rollcall_unit }}.env
    marker: "# {mark} FIRST START"
    state: absent
  diff: false
