package main

// #include <time.h>
// #include <unistd.h>
import "C"
import "time"

// Adds a wait in libc, whose clock must agree with Go's.
func init() {
	waits = append(waits, func() {
		for end := time.Now().Add(span); time.Now().Before(end); {
			C.sleep(100)
		}
		before := time.Now().Unix()
		inC := int64(C.time(nil))
		check(before <= inC && inC <= time.Now().Unix())
	})
}
