package listens

import (
	"os"
	"slices"
	"strconv"
	"strings"
)

// counters has the files in which the kernel counts the sockets of a network namespace. They stay open, because opening them costs more
// than reading them. That keeps the namespace alive until they are closed. A file is nil if it is missing.
type counters struct{ sockstat, sockstat6, snmp *os.File }

func openCounters(pid int) counters {
	open := func(name string) *os.File {
		f, _ := os.Open(netFolder(pid) + name) // the task has ended, or the machine has no IPv6
		return f
	}
	return counters{sockstat: open("sockstat"), sockstat6: open("sockstat6"), snmp: open("snmp")}
}

func (c counters) close() {
	for _, f := range []*os.File{c.sockstat, c.sockstat6, c.snmp} {
		f.Close()
	}
}

// unconnected returns how many TCP sockets are open but not connected: those that listen, and briefly those that open or close a
// connection. It returns -1 if the kernel does not say.
func (c counters) unconnected() int {
	_, v4, _ := strings.Cut(readStart(c.sockstat), "\nTCP: inuse ")
	_, v6, _ := strings.Cut(readStart(c.sockstat6), "TCP6: inuse ")
	_, tcp, _ := strings.Cut(readStart(c.snmp), "\nTcp: ")
	heads, values, _ := strings.Cut(tcp, "\nTcp: ")
	i := slices.Index(strings.Fields(heads), "CurrEstab")
	numbers := strings.Fields(values)
	if v4 == "" || i < 0 || i >= len(numbers) {
		return -1
	}
	return firstNumber(v4) + firstNumber(v6) - firstNumber(numbers[i])
}

// readStart returns the first 4 KiB of a file, which are all of a short one in /proc. It returns "" if the file is nil or closed.
func readStart(f *os.File) string {
	var b [4096]byte
	n, _ := f.ReadAt(b[:], 0)
	return string(b[:n])
}

// firstNumber returns the number with which text begins, or 0.
func firstNumber(text string) int {
	rest := strings.TrimLeft(text, "0123456789")
	n, _ := strconv.Atoi(text[:len(text)-len(rest)])
	return n
}
