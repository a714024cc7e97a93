# A cluster with a metaserver, three dataservers and a gateway: docker compose up, then http://127.0.0.1:5000.
# Only the gateway can be reached from outside, and only from this machine. Each server keeps its data in a volume.
x-server: &server
  image: mendfs
  build: .
  restart: unless-stopped

services:
  m:
    <<: *server
    command: metaserver m:1111 --listen 0.0.0.0 --dir /data/metastore
    volumes: ["meta:/data"]
  d0:
    <<: *server
    command: dataserver 0 d0:2222 d1:2222 d2:2222 --listen 0.0.0.0 --dir /data/datastore
    volumes: ["d0:/data"]
  d1:
    <<: *server
    command: dataserver 1 d0:2222 d1:2222 d2:2222 --listen 0.0.0.0 --dir /data/datastore
    volumes: ["d1:/data"]
  d2:
    <<: *server
    command: dataserver 2 d0:2222 d1:2222 d2:2222 --listen 0.0.0.0 --dir /data/datastore
    volumes: ["d2:/data"]
  gateway:
    <<: *server
    command: gateway 5000 m:1111 d0:2222 d1:2222 d2:2222 --listen 0.0.0.0 --no-password --lab
    ports: ["127.0.0.1:5000:5000"]
    depends_on: [m, d0, d1, d2]

volumes:
  meta:  # Compose would read a name of one letter as a Windows drive.
  d0:
  d1:
  d2:
