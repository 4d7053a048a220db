package testkit

import (
	"flag"
	"testing"
)

// RunUncached is m.Run for a package whose tests open a great many files. To cache a result, go test logs every file that the tests open,
// and then checks each of them again, which can take longer than the tests. Without that log it does not cache the result.
func RunUncached(m *testing.M) int {
	flag.Parse()
	if err := flag.Set("test.testlogfile", ""); err != nil {
		panic(err)
	}
	return m.Run()
}
