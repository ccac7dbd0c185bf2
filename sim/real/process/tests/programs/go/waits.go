// Connects to the silent server in PEER, and waits for two minutes in each of Go's ways.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime/pprof"
	"time"
)

const span = 2 * time.Minute

var waits = []func(){
	func() { time.Sleep(span) },
	func() { <-time.NewTicker(span).C },
	func() {
		limited, cancel := context.WithTimeout(context.Background(), span)
		defer cancel()
		<-limited.Done()
	},
}

func check(holds bool) {
	if !holds {
		panic("a check failed")
	}
}

func main() {
	// The profiler's signals also arrive in Trial's code.
	check(pprof.StartCPUProfile(io.Discard) == nil)
	check(exec.Command("true").Run() == nil)

	own, err := net.Listen("tcp", "127.0.0.1:0")
	check(err == nil)
	defer own.Close()
	inner, err := net.Dial("tcp", own.Addr().String())
	check(err == nil)
	defer inner.Close()
	peer, err := net.Dial("tcp", os.Getenv("PEER"))
	check(err == nil)
	fmt.Println("ready")

	read := func() {
		check(peer.SetReadDeadline(time.Now().Add(span)) == nil)
		_, err := peer.Read(make([]byte, 1))
		check(errors.Is(err, os.ErrDeadlineExceeded))
	}
	for _, wait := range append(waits, read) {
		start := time.Now()
		wait()
		check(time.Since(start) >= span && time.Now().Unix()-start.Unix() >= 119)
	}
}
