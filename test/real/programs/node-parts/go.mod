module ichor.test/node-parts

go 1.27.0
