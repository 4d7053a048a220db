package main

import (
	"fmt"
	"io"
	"net"
	"slices"
	"time"
)

const (
	visits   = 2000            // how many connections the step measure makes
	takeTime = 3 * time.Second // how long the step take reads
)

// measure connects again and again, each time until the other end has answered and closed. It writes the
// median and the 99th percentile, in microseconds.
func measure(address string) error {
	took := make([]time.Duration, visits)
	for i := range took {
		began := time.Now()
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, conn)
		conn.Close()
		if err != nil {
			return err
		}
		took[i] = time.Since(began)
	}
	slices.Sort(took)
	_, err := fmt.Println(took[visits/2].Microseconds(), took[visits*99/100].Microseconds())
	return err
}

// take connects to a server that runs the step pour, reads for takeTime, and prints the rate in megabits per second.
func take(address string) error {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	buf := make([]byte, 256<<10)
	bytes := 0
	began := time.Now()
	for time.Since(began) < takeTime {
		n, err := conn.Read(buf)
		if err != nil {
			return err
		}
		bytes += n
	}
	_, err = fmt.Printf("%.0f\n", float64(bytes)*8/1e6/time.Since(began).Seconds())
	return err
}

// pour writes to each connection until that ends.
func pour(port string) error {
	l, err := net.Listen("tcp", ":"+port)
	if err != nil {
		return err
	}
	for {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		go func() {
			defer conn.Close()
			for buf := make([]byte, 256<<10); err == nil; {
				_, err = conn.Write(buf)
			}
		}()
	}
}
