// Package network implements the commands for services, domains, networks, floating addresses and port forwarding.
package network
