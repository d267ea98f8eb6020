# Forms a pgraft cluster with poolers, on Debian. A second run changes nothing.
# docs/how-to/set-up-failover.md describes the inventory.
- name: Install the packages
  hosts: pgraft_servers:pgraft_poolers
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars:
    packages: >-
      {{ ([pgraft_package] if 'pgraft_servers' in group_names else [])
       + ([pgraft_pooler_package] if 'pgraft_poolers' in group_names else []) }}
  tasks:
    - name: Update the lists of packages
      ansible.builtin.apt:
        update_cache: true
      changed_when: false

    - name: Copy the package files
      ansible.builtin.copy:
        src: "{{ item }}"
        dest: /var/cache/pgraft-packages/
        mode: "0644"
        directory_mode: "0755"
      loop: "{{ packages }}"

    - name: Look for an installed extension
      ansible.builtin.find:
        paths: /usr/lib
        patterns: pgraft.so
        recurse: true
        depth: 4
      register: extension

    # An upgrade can restart PostgreSQL, so it must not run on all servers at once.
    - name: Install them, with PostgreSQL and Java
      ansible.builtin.apt:
        deb: /var/cache/pgraft-packages/{{ item | basename }}
      loop: "{{ packages }}"
      when: extension.matched == 0 or item != pgraft_package | default('')

    # A file, because a member can be stopped.
    - name: Look for the settings of a member
      ansible.builtin.find:
        paths: /etc/postgresql
        patterns: pgraft.conf
        contains: pgraft\.cluster_id
        recurse: true
      register: membership

- name: Create the cluster
  hosts: pgraft_servers[0]
  become: true
  gather_facts: false
  vars:
    ansible_pipelining: true # keeps tokens out of temporary files
    members: >-
      {{ groups.pgraft_servers | map('extract', hostvars) | selectattr('membership.matched')
       | map(attribute='inventory_hostname') | list }}
  tasks:
    - name: Refuse to create a second cluster
      ansible.builtin.fail:
        msg: >-
          {{ inventory_hostname }} is no member, but {{ members[0] }} is. Put a member first in the inventory. If
          this machine replaces a lost one, first run "pgraft join --replace" on it.
      when: members | length > 0 and inventory_hostname not in members

    - name: Run pgraft init
      ansible.builtin.command: pgraft init --yes --json {{ pgraft_options | default('') }}
      register: init
      changed_when: init.rc == 0 and (init.stdout | from_json).changed
      failed_when: false
      no_log: true # the first run prints a token

    - name: Report a failure
      ansible.builtin.fail:
        msg: "{{ init.stdout }} {{ init.stderr }}"
      when: init.rc != 0

    - name: Revoke its token
      ansible.builtin.command: pgraft token --json --revoke {{ (init.stdout | from_json).token[:8] }}
      when: "'token' in init.stdout | from_json"
      changed_when: true

- name: Add the other servers
  hosts: pgraft_servers[1:]
  become: true
  gather_facts: false
  serial: 1
  vars:
    ansible_pipelining: true
    first: "{{ groups.pgraft_servers[0] }}"
    command: pgraft join {{ (hostvars[first].init.stdout | from_json).address }} {{ pgraft_options | default('') }}
  tasks: &run_command
    # A machine that is set up needs no token. Otherwise the exit status is 2.
    - name: Try without a token
      ansible.builtin.command: "{{ command }} --yes --json"
      register: repeated
      changed_when: repeated.rc == 0 and (repeated.stdout | from_json).changed
      failed_when: repeated.rc not in [0, 2]

    - name: Use a token
      when: repeated.rc == 2
      block:
        - name: Create the token
          ansible.builtin.command: pgraft token --json --valid 10min
          delegate_to: "{{ first }}"
          register: token
          changed_when: true
          no_log: true

        - name: Run the command with the token
          ansible.builtin.command:
            cmd: "{{ command }} --yes --json --token-file -"
            stdin: "{{ (token.stdout | from_json).token }}"
          register: result
          changed_when: result.rc == 0 and (result.stdout | from_json).changed
          failed_when: false
          no_log: true

        # The first eight characters are its id, which is no secret.
        - name: Revoke the token
          ansible.builtin.command: pgraft token --json --revoke {{ (token.stdout | from_json).token[:8] }}
          delegate_to: "{{ first }}"
          changed_when: true

        - name: Report a failure
          ansible.builtin.fail:
            msg: "{{ result.stdout }} {{ result.stderr }}"
          when: result.rc != 0

- name: Set up the poolers
  hosts: pgraft_poolers
  become: true
  gather_facts: false
  serial: 1
  vars:
    ansible_pipelining: true
    first: "{{ groups.pgraft_servers[0] }}"
    command: >-
      pgraft pooler setup {{ (hostvars[first].init.stdout | from_json).address }}
      {{ pgraft_pooler_options | default('') }}
  tasks: *run_command
