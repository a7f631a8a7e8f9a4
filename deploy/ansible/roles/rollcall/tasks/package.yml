- name: Find the missing packages that the resolver, virtual addresses and the guard need
  ansible.builtin.shell: |
    need() { command -v "$1" > /dev/null || echo "${{ 2 if rollcall_is_debian else 3 }}"; } # PROGRAM DEB RPM
    need nft nftables nftables
    need ip iproute2 iproute
    {% if rollcall_guard | bool %}
    need conntrack conntrack conntrack-tools
    {% endif %}
    {% if rollcall_resolved | bool %}
    systemctl is-active --quiet systemd-resolved || need dnsmasq dnsmasq-base dnsmasq
    {% endif %}
  register: rollcall_missing
  changed_when: rollcall_missing.stdout != ''
  check_mode: false

# A new machine has no package lists, and old lists name versions that are gone.
- name: Install them
  ansible.builtin.package: { name: "{{ rollcall_missing.stdout_lines }}", update_cache: true }
  when: rollcall_missing.changed and not ansible_check_mode

- name: Copy the package
  ansible.builtin.copy: { src: "{{ rollcall_package }}", dest: "{{ rollcall_copy }}", mode: "0644" }
  diff: false

- name: Compare it with the installed version
  ansible.builtin.shell: >-
    {% if rollcall_is_debian %}
    [ "$(dpkg-query -Wf '${db:Status-Status} ${Version}' rollcall)" = "installed $(dpkg-deb -f {{ rollcall_copy }} Version)" ]
    {% else %}
    rpm -q "$(rpm -qp {{ rollcall_copy }})"
    {% endif %}
  register: rollcall_installed
  failed_when: false
  changed_when: false
  check_mode: false

- name: Install it, which restarts the units that run
  when: rollcall_installed.rc != 0
  block:
    - ansible.builtin.import_tasks: majority.yml

    # Unlike the module apt, this also finishes an interrupted installation.
    - name: Run the package manager
      ansible.builtin.command: >-
        {{ 'apt-get -o DPkg::Lock::Timeout=120 --reinstall' if rollcall_is_debian else 'dnf' }} install -y {{ rollcall_copy }}
      environment: { DEBIAN_FRONTEND: noninteractive }
