module waits

// Low, so that the tests can be run with old releases of Go too.
go 1.19
