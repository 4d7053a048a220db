package agent

import (
	"testing"
	"testing/fstest"
)

func TestBootedWithoutClock(t *testing.T) {
	for name, tt := range map[string]struct {
		uptime, clock string
		want          bool
	}{
		"no hardware clock":  {"21.50 60.12\n", "", true},
		"no battery":         {"21.50 60.12\n", "25\n", true},
		"a hardware clock":   {"21.50 60.12\n", "1790000000\n", false},
		"no time server yet": {"90.01 300.00\n", "", false},
		"unknown uptime":     {"", "", false},
	} {
		root := fstest.MapFS{"proc/uptime": {Data: []byte(tt.uptime)}}
		if tt.clock != "" {
			root["sys/class/rtc/rtc0/since_epoch"] = &fstest.MapFile{Data: []byte(tt.clock)}
		}
		if got := bootedWithoutClock(root); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}
