// Package netcmd has the commands about how tasks are reached: services, domains and forwarded ports.
package netcmd
