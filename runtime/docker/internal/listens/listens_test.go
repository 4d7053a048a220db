package listens

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestPauseAt checks how often tasks are polled: one that needs a minute to listen is seen within a second.
func TestPauseAt(t *testing.T) {
	for age, most := range map[time.Duration]time.Duration{0: 250 * time.Millisecond,
		time.Minute: time.Second, time.Hour: 2 * time.Second} {
		if got := pauseAt(age); got <= 0 || got > most {
			t.Errorf("at the age of %s, the pause is %s, want at most %s", age, got, most)
		}
	}
}

func TestReadUDP(t *testing.T) {
	if binary.NativeEndian.Uint16([]byte{1, 0}) != 1 {
		t.Skip("the texts are from a machine with another byte order")
	}
	const text = `   sl  local_address rem_address   st tx_queue rx_queue
 7498: 0B00007F:89A2 00000000:0000 07 00000000:00000000
13157: 00000000:1FBD 00000000:0000 07 00000000:00000000
13158: 050012AC:C350 080012AC:0035 01 00000000:00000000
13159: 050012AC:0202 00000000:0000 07 00000000:00000000
`
	const text6 = `   sl  local_address rem_address   st tx_queue rx_queue
  53: 00000000000000000000000000000000:0035 00000000000000000000000000000000:0000 07 00000000:00000000
`
	for text, want := range map[string][]uint16{text: {8125, 514}, text6: {53}, "": nil} {
		if got := readUDP(strings.NewReader(text)); !slices.Equal(got, want) {
			t.Errorf("ports %d, want %d, in\n%s", got, want, text)
		}
	}
}

func TestReadListens(t *testing.T) {
	const (
		heads = "  sl  local_address rem_address   st tx_queue rx_queue\n"
		text  = heads + `   0: 00000000:1538 00000000:0000 0A 00000000:00000000
   1: 0100007F:0050 00000000:0000 0A 00000000:00000000
   2: 050012AC:1F90 00000000:0000 0A 00000000:00000000
   3: 0B00007F:92BD 00000000:0000 0A 00000000:00000000
   4: 050012AC:C350 080012AC:1538 01 00000000:00000000
`
		text6 = heads + `   0: 00000000000000000000000000000000:0051 00000000000000000000000000000000:0000 0A 0
   1: 00000000000000000000000001000000:0052 00000000000000000000000000000000:0000 0A 0
   2: 0000000000000000FFFF00000100007F:0053 00000000000000000000000000000000:0000 0A 0
`
	)
	if binary.NativeEndian.Uint16([]byte{1, 0}) != 1 {
		t.Skip("the texts are from a machine with another byte order")
	}
	for _, tt := range []struct {
		text             string
		ports            []uint16
		private, sockets int
	}{{text, []uint16{5432, 8080}, 1, 4}, {text6, []uint16{81}, 2, 3}, {heads, nil, 0, 0}, {"", nil, 0, 0}} {
		all := parseListeners(strings.NewReader(tt.text))
		ports, private := classify(all)
		if sockets := len(all); !slices.Equal(ports, tt.ports) || private != tt.private || sockets != tt.sockets {
			t.Errorf("ports %d, %d private of %d sockets, want %d, %d of %d, in\n%s",
				ports, private, sockets, tt.ports, tt.private, tt.sockets, tt.text)
		}
	}
}
