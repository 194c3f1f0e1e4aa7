# Values of the chart for a service that embeds its node.
image:
  # The full name under which you have pushed the image.
  repository: my-org/my-service
  tag: '1.0.0'
clusterSecret: db
embedded:
  enabled: true
  port: 3000
  readinessPath: /ready
