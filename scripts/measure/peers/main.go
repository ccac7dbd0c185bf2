// The Go side of ./compare. Everything stays on loopback, and ends after a minute at most or with its standard input.
package main

import (
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kfake"
)

func main() {
	switch mode, arguments := os.Args[1], os.Args[2:]; mode {
	case "kfake":
		cluster := must(kfake.NewCluster(kfake.NumBrokers(3), kfake.AllowAutoTopicCreation()))
		serveUntilInputEnds(strings.Join(cluster.ListenAddrs(), ","))
	case "sink":
		listener := must(net.Listen("tcp", "127.0.0.1:0"))
		go discard(listener)
		serveUntilInputEnds(listener.Addr().String())
	case "write":
		write(readLoad(arguments))
	case "load":
		produce(readLoad(arguments))
	case "franz-go":
		firstWithFranzGo(awaitAddresses())
	case "sarama":
		firstWithSarama(awaitAddresses())
	default:
		log.Fatalf("there is no mode %s", mode)
	}
}

func serveUntilInputEnds(addresses string) {
	fmt.Println("bootstrap.servers=" + addresses)
	must(io.Copy(io.Discard, os.Stdin))
}

func discard(listener net.Listener) {
	buffer := make([]byte, 1<<20)
	for {
		connection := must(listener.Accept())
		for {
			if _, err := connection.Read(buffer); err != nil {
				break
			}
		}
		check(connection.Close())
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
