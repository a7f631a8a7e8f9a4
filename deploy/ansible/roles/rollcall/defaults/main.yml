# docs/reference/ansible.md describes these variables. rollcall_package has no default.
rollcall_host_rights: []
rollcall_settings: {}
rollcall_virtual_range: 198.18.0.0/16
rollcall_resolved: true
rollcall_guard: false
