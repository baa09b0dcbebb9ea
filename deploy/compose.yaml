# Three nodes on one machine, with the settings of `slct init n1 n2 n3 --out settings`: docs/production.md.
x-node: &node
  image: slct:0.6.0
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits: { nofile: 65536 }
  logging: { driver: local }
  restart: unless-stopped
  # Behind a balancer a node needs up to 12 s to drain and stop.
  stop_grace_period: 30s

services:
  n1:
    <<: *node
    env_file: settings/n1/slct.env
    volumes: ["./settings/n1:/etc/slct:ro", "n1:/var/lib/slct"]
    ports: ["127.0.0.1:8081:8081"]
  n2:
    <<: *node
    env_file: settings/n2/slct.env
    volumes: ["./settings/n2:/etc/slct:ro", "n2:/var/lib/slct"]
    ports: ["127.0.0.1:8082:8081"]
  n3:
    <<: *node
    env_file: settings/n3/slct.env
    volumes: ["./settings/n3:/etc/slct:ro", "n3:/var/lib/slct"]
    ports: ["127.0.0.1:8083:8081"]

volumes: { n1: {}, n2: {}, n3: {} }
