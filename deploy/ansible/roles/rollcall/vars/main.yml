rollcall_is_core: "{{ inventory_hostname in groups.rollcall_core }}"
rollcall_is_debian: "{{ ansible_facts.os_family == 'Debian' }}"
rollcall_copy: "/var/cache/rollcall.{{ 'deb' if rollcall_is_debian else 'rpm' }}"
rollcall_data: { server: /var/lib/rollcall/server, host: /var/lib/rollcall/agent }
rollcall_variables: >-
  {{ rollcall_settings | combine({'ROLLCALL_VIRTUAL_RANGE': rollcall_virtual_range} if rollcall_virtual_range else {}) }}
# In the order in which they start.
rollcall_units: >-
  {{ (['guard'] if rollcall_guard | bool else []) + (['server'] if rollcall_is_core else [])
     + (['virtual'] if rollcall_virtual_range else []) + ['host'] }}
