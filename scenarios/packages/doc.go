// Package packages has only tests: those of what make dist and go install make, on machines with systemd.
package packages
