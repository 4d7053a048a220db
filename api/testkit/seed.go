package testkit

import (
	"flag"
	"os"

	_ "pgregory.net/rapid" // defines the flag rapid.seed
)

// init has property tests draw the same values in each run, however they are started.
// RAPID_SEED and -rapid.seed name another seed; 0 is a new one in each run.
func init() {
	if os.Getenv("RAPID_SEED") == "" {
		if err := flag.Set("rapid.seed", "1"); err != nil {
			panic(err)
		}
	}
}
