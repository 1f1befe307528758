module ichor.test/relay

go 1.26.0
