package main

import (
	"fmt"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// ping sends one echo request to a host, and writes who answers. The kind of socket is unix.SOCK_DGRAM, which needs no
// capability, or unix.SOCK_RAW.
func ping(host string, kind int) error {
	to, err := net.ResolveIPAddr("ip4", host)
	if err != nil {
		return err
	}
	fd, err := unix.Socket(unix.AF_INET, kind, unix.IPPROTO_ICMP)
	if err != nil {
		return err
	}
	if err := unix.Connect(fd, &unix.SockaddrInet4{Addr: [4]byte(to.IP.To4())}); err != nil {
		return err
	}
	if err := unix.SetNonblock(fd, true); err != nil { // for the deadline
		return err
	}
	socket := os.NewFile(uintptr(fd), "ping")
	defer socket.Close()
	if err := socket.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
		return err
	}
	if _, err := socket.Write([]byte{8, 0, 0xf7, 0xff, 0, 0, 0, 0}); err != nil { // an echo request with its checksum
		return err
	}
	if _, err := socket.Read(make([]byte, 128)); err != nil {
		return err
	}
	fmt.Println(host, "answers")
	return nil
}
