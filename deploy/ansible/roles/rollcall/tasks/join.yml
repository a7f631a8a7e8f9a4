# Starts rollcall_unit for the first time. Its token admits one machine for ten minutes.

# A read needs only a majority, while "endpoint health" fails for each core node that is away.
- name: Look for a core node that works
  ansible.builtin.shell: "[ -e {{ rollcall_data.server }}/admin.env ] && rollcall get /rollcall/none"
  delegate_to: "{{ item }}"
  loop: "{{ groups.rollcall_core }}"
  register: rollcall_cores
  ignore_unreachable: true
  failed_when: false
  changed_when: false

- name: Choose the first one
  ansible.builtin.set_fact:
    rollcall_issuer: >-
      {{ rollcall_cores.results | selectattr('rc', 'defined') | selectattr('rc', 'eq', 0) | map(attribute='item') | first | default('') }}

# An outage must never lead to a second cluster, so every machine has to answer.
- name: Without one, check that no machine has ever belonged to a cluster
  ansible.builtin.shell: |
    {% if rollcall_unit == 'server' %}
    find /etc/rollcall/joined {{ rollcall_data.values() | join(' ') }} -type f 2>/dev/null | grep -q . || exit 0
    {% endif %}
    echo "No core node works, and a new cluster needs machines without data. See docs/runbooks/restore-cluster.md." >&2
    exit 1
  delegate_to: "{{ item }}"
  loop: "{{ groups.rollcall_core | union(groups.rollcall | default([])) }}"
  changed_when: false
  when: not rollcall_issuer

- name: Create a token
  ansible.builtin.command:
    argv: >-
      {{ ['rollcall', 'join-token', 'create', '--uses', '1', '--ttl', '10m']
         + (['--core'] if rollcall_unit == 'server' else rollcall_host_rights) }}
  delegate_to: "{{ rollcall_issuer or inventory_hostname }}"
  register: rollcall_token
  failed_when: false
  no_log: true
  when: rollcall_issuer | length > 0

- name: Report why there is no token
  ansible.builtin.fail: { msg: "{{ rollcall_token.stderr | default(rollcall_token.msg) }}" }
  when: rollcall_issuer | length > 0 and rollcall_token.rc != 0

- name: Start for the first time
  block:
    - name: Give the unit its token, or let it found the cluster
      ansible.builtin.blockinfile:
        path: /etc/rollcall/rollcall-{{ rollcall_unit }}.env
        marker: "# {mark} FIRST START"
        create: true
        mode: o-rwx
        block: |
          {% if rollcall_issuer %}
          {{ 'ROLLCALL_JOIN' if rollcall_unit == 'server' else 'ROLLCALL_HOST_JOIN' }}={{ rollcall_token.stdout }}
          {% else %}
          ROLLCALL_INIT=true
          # The host gets a token with its own rights, so this one would stay valid.
          ROLLCALL_OWN_HOST_TOKEN=
          {% endif %}
      no_log: true

    - name: Start rollcall-{{ rollcall_unit }}
      ansible.builtin.systemd: { name: "rollcall-{{ rollcall_unit }}", state: restarted }

    - name: Wait until it has joined
      ansible.builtin.wait_for: { path: "{{ rollcall_data[rollcall_unit] }}/tls/machine.json", timeout: 60 }
  rescue:
    # Without its token, the unit would start again as a machine of no cluster.
    - name: Stop the unit, and read its log
      ansible.builtin.shell: systemctl stop rollcall-{{ rollcall_unit }}; journalctl -n 20 -o cat -u rollcall-{{ rollcall_unit }}
      register: rollcall_log

    - name: Report why it has not joined
      ansible.builtin.fail: { msg: "{{ rollcall_log.stdout_lines }}" }
  always:
    - ansible.builtin.import_tasks: forget-token.yml
