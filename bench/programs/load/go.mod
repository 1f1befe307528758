module ichor.test/load

go 1.27.0
