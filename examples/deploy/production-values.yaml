# Values of the chart for plain nodes with an encrypted archive, a gateway and metrics.
image:
  # The full name under which you have pushed the image.
  repository: my-org/quorumlite
  tag: '1'
clusterSecret: db
archive:
  url: s3://backups/shop
  ifExists: restore
  credentialsSecret: db-s3
  keysSecret: db-archive-keys
gateway:
  enabled: true
  tlsSecret: db-tls
serviceMonitor:
  enabled: true
