// Package packages tests the output of make dist and go install on hosts with systemd. It contains only tests.
package packages
