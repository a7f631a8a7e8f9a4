# Every machine is a host. Those of the group rollcall_core are core nodes too.
rollcall:
  vars:
    rollcall_host_rights: [--kv]
  children:
    rollcall_core:
      hosts:
        core-[1:3].example.com:
    rollcall_hosts:
      hosts:
        web-[1:2].example.com:
