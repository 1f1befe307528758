# `npm run gen:proto`: TypeScript for proto/, committed and compared in CI.
version: v2
clean: true
plugins:
  - local: protoc-gen-es
    # One process for all folders; each start takes a second.
    strategy: all
    out: src/gen/proto
    opt: [target=ts, import_extension=ts, erasable_syntax=true]
