package main

import (
	"fmt"
	"io"
	"net"
)

// passivePort is open for one connection at a time, like a passive port of an FTP server.
const passivePort = "21100"

// openPassivePort is the step "passive": it answers a client once passivePort is open.
func openPassivePort(net.Conn) string {
	l, err := net.Listen("tcp", ":"+passivePort)
	if err != nil {
		return err.Error()
	}
	go func() {
		c, err := l.Accept()
		l.Close()
		if err == nil {
			fmt.Fprintln(c, "data")
			c.Close()
		}
	}()
	return "open"
}

// download has the step "passive" at address open its port, and reads from that port. It does so a hundred times.
func download(address string) error {
	host, _, _ := net.SplitHostPort(address) // Dial reports an invalid address
	for i := range 100 {
		for _, at := range []string{address, net.JoinHostPort(host, passivePort)} {
			c, err := net.Dial("tcp", at)
			if err == nil {
				_, err = io.ReadFull(c, make([]byte, len("data\n")))
				c.Close()
			}
			if err != nil {
				return fmt.Errorf("download %d: %w", i, err)
			}
		}
	}
	fmt.Println("100 downloads")
	return nil
}
