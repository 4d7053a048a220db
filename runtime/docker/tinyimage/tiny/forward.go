package main

import (
	"context"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"time"
)

const (
	forwardDialTimeout = 5 * time.Second
	forwardRecheck     = 250 * time.Millisecond
)

// forward is a TCP load balancer for the addresses of a name. It replaces Swarm's routing mesh,
// which needs IPVS in the kernel.
func forward(address string) error {
	name, port, err := net.SplitHostPort(address)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", ":"+port)
	if err != nil {
		return err
	}

	for {
		client, err := l.Accept()
		if err != nil {
			return err
		}
		go forwardConn(client, name, port)
	}
}

// forwardConn connects a client with one backend. Like the routing mesh, it tries no other, and
// drops the connection when that backend is removed.
func forwardConn(client net.Conn, name, port string) {
	defer client.Close()
	backends := backendsOf(name)
	if len(backends) == 0 {
		return
	}

	chosen := backends[rand.N(len(backends))]
	backend, err := net.DialTimeout("tcp", net.JoinHostPort(chosen, port), forwardDialTimeout)
	if err != nil {
		return
	}
	defer backend.Close()

	ended := make(chan struct{}, 2)
	pipe := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // the connection ends with or without an error
		ended <- struct{}{}
	}
	go pipe(client, backend)
	go pipe(backend, client)

	for slices.Contains(backends, chosen) {
		select {
		case <-ended:
			return
		case <-time.After(forwardRecheck):
			backends = backendsOf(name)
		}
	}
}

// backendsOf returns the addresses of a name. Each call has its own resolver, because a shared one
// would make it wait for an earlier lookup.
func backendsOf(name string) []string {
	addresses, _ := new(net.Resolver).LookupHost(context.Background(), name) // it fails for a service without tasks
	return addresses
}
