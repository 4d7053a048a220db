package agent

import (
	"net"
	"os"
	"time"
)

// notifySocket returns where systemd listens to this agent, or "" if no unit runs it.
func notifySocket() string { return os.Getenv("NOTIFY_SOCKET") }

// tellSystemd tells systemd that the API answers, which a unit of Type=notify waits for. See sd_notify(3).
func (a *agent) tellSystemd() {
	socket := notifySocket() // package net takes a leading @ for an abstract socket, as systemd means it
	if socket == "" {
		return
	}
	c, err := net.Dial("unixgram", socket)
	if err == nil {
		defer c.Close()
		_ = c.SetWriteDeadline(time.Now().Add(10 * time.Second)) // it fails only if c is closed
		_, err = c.Write([]byte("READY=1"))
	}
	if err != nil {
		a.Log.WithError(err).Warn("cannot tell systemd that this agent has started, so systemd may end it")
	}
}
