version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    versioning-strategy: increase
    groups:
      # These share their interfaces, and packages/core/transport depends on their internals.
      libp2p:
        patterns: [libp2p, '@libp2p/*', '@chainsafe/*', '@multiformats/*', uint8arraylist]
      protobufjs:
        patterns: ['protobufjs*']
      others:
        patterns: ['*']
        update-types: [minor, patch]
    ignore:
      # The types are those of the oldest supported Node.
      - dependency-name: '@types/node'
        update-types: ['version-update:semver-major']
  - package-ecosystem: npm
    directory: /docs
    schedule:
      interval: monthly
    groups:
      site:
        patterns: ['*']
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
