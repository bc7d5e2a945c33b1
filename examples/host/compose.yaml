# UNTESTED: no check runs this file. See README.md.
services:
  host:
    build:
      context: .
      dockerfile: Containerfile
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    tmpfs: [/tmp]
    ulimits:
      nofile: 524288
    ports: ["7733:7733/udp", "80:8080", "443:8443"]
    volumes: ["data:/data"]
    environment:
      RHIZOME_ADVERTISE: "${DOMAIN:?set DOMAIN}:7733,wss://${DOMAIN}"
      RHIZOME_BROWSERS: "0.0.0.0:8443"
      RHIZOME_HTTP: "0.0.0.0:8080"
      RHIZOME_ACME_DIRECTORY: https://acme-v02.api.letsencrypt.org/directory
      RHIZOME_ACME_EMAIL: "${EMAIL:-}"
volumes:
  data:
