module ichor.test/relay

go 1.27.0
