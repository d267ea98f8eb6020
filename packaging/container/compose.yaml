# Three members with failover and a pooler, each in its own container. See docs/how-to/containers.md.
x-member: &member
  image: pgraft
  restart: on-failure
  # time to hand over to another member
  stop_grace_period: 1m
  environment: &environment
    POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:-secret}

# FauxDB, for MongoDB clients. It starts only with "--profile fauxdb". See fauxdb/docs/install.md.
x-fauxdb: &fauxdb
  image: fauxdb
  profiles: [fauxdb]
  restart: on-failure
  init: true
  environment:
    <<: *environment
    FAUXDB_PASSWORD: ${FAUXDB_PASSWORD:-secret}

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
    restart: on-failure
    environment: *environment
    command: pooler --name pooler n1 n2 n3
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
  # Mount it only in the members: its keys give access to all data.
  certificates:
  n1:
  n2:
  n3:
