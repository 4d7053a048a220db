package snapshot

import "os"

// DamagedRecords returns how many records of a history are known to be damaged. No home can repair these.
func DamagedRecords(root *os.Root) (n int, err error) {
	records, err := historyOf(root, map[string]recordMeta{})
	for _, r := range records {
		if r.damaged {
			n++
		}
	}
	return n, err
}
