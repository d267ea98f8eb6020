# Three members with failover and a pooler, each in its own container. See docs/how-to/containers.md.
x-member: &member
  image: pgraft
  restart: unless-stopped
  # time to hand over to another member
  stop_grace_period: 1m
  # for parallel queries
  shm_size: 1gb
  healthcheck: {test: [CMD, pgraft-health], interval: 5s, timeout: 10s, start_period: 2m}
  environment:
    POSTGRES_USER: ${POSTGRES_USER:-app}
    POSTGRES_DB: ${POSTGRES_DB:-}
    # For a file with the password, replace this line by POSTGRES_PASSWORD_FILE.
    POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?set POSTGRES_PASSWORD, for example in the file .env}
    POSTGRES_INITDB_ARGS: ${POSTGRES_INITDB_ARGS:-}
    # Without it, postgres can log in only inside the containers.
    PGRAFT_SUPERUSER_PASSWORD: ${PGRAFT_SUPERUSER_PASSWORD:-}

# FauxDB, for MongoDB clients. It starts only with "--profile fauxdb". See fauxdb/docs/install.md.
x-fauxdb: &fauxdb
  image: fauxdb
  profiles: [fauxdb]
  restart: unless-stopped
  init: true
  environment:
    POSTGRES_PASSWORD: ${PGRAFT_SUPERUSER_PASSWORD:-}
    FAUXDB_PASSWORD: ${FAUXDB_PASSWORD:-}

services:
  n1:
    <<: *member
    volumes: ["n1:/var/lib/postgresql", "certificates:/var/lib/pgraft-certificates"]
    command: >-
      -c pgraft.failover=on -c pgraft.cluster_id=orders -c pgraft.name=n1
      -c pgraft.initial_cluster=n1=n1:7001,n2=n2:7001,n3=n3:7001
      -c pgraft.listen_address=*
  n2:
    <<: *member
    volumes: ["n2:/var/lib/postgresql", "certificates:/var/lib/pgraft-certificates"]
    command: >-
      -c pgraft.failover=on -c pgraft.cluster_id=orders -c pgraft.name=n2
      -c pgraft.initial_cluster=n1=n1:7001,n2=n2:7001,n3=n3:7001
      -c pgraft.listen_address=*
  n3:
    <<: *member
    volumes: ["n3:/var/lib/postgresql", "certificates:/var/lib/pgraft-certificates"]
    command: >-
      -c pgraft.failover=on -c pgraft.cluster_id=orders -c pgraft.name=n3
      -c pgraft.initial_cluster=n1=n1:7001,n2=n2:7001,n3=n3:7001
      -c pgraft.listen_address=*
  # Applications connect to pooler:6432 for the primary, to pooler:6433 for reads, and to pooler:6434 for sessions.
  pooler:
    image: pgraft
    restart: unless-stopped
    depends_on: {pooler-setup: {condition: service_completed_successfully}}
    volumes: ["pooler:/etc/pgraft-pooler"]
    ports: ["127.0.0.1:${PGRAFT_PORT:-6432}:6432", "127.0.0.1:${PGRAFT_SESSION_PORT:-6434}:6434"]
    healthcheck: {test: [CMD, bash, -c, ": </dev/tcp/127.0.0.1/6432"], interval: 5s, start_period: 1m}
    command: pooler
  # It creates the role and the files of the pooler, and ends. So the pooler has no credentials of a superuser.
  pooler-setup:
    image: pgraft
    depends_on: [n1, n2, n3]
    volumes: ["pooler:/etc/pgraft-pooler", "certificates:/var/lib/pgraft-certificates:ro"]
    command: pooler-setup --name pooler n1 n2 n3
  # MongoDB clients connect to mongodb://f1,f2,f3/?replicaSet=pgraft.
  f1:
    <<: *fauxdb
    command: n1 member=f1:27017 members=f1:27017,f2:27017,f3:27017
  f2:
    <<: *fauxdb
    command: n2 member=f2:27017 members=f1:27017,f2:27017,f3:27017
  f3:
    <<: *fauxdb
    command: n3 member=f3:27017 members=f1:27017,f2:27017,f3:27017

volumes:
  # Mount it in no other containers: its keys give access to all data.
  certificates:
  n1:
  n2:
  n3:
  pooler:
