package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/docker/go-units"
)

// CPUs is an amount of CPU in thousandths of a core, so that sums are exact. In JSON and on the
// command line it is a number of cores, such as 0.25.
type CPUs int64

// Core is one whole core.
const Core CPUs = 1000

// ParseCPUs parses a number of cores, such as "2" or ".5". As in Kubernetes, "500m" is 500
// thousandths of a core. The amount must be from 0 to a million cores, and a whole number of
// thousandths.
func ParseCPUs(s string) (CPUs, error) {
	number, scale := s, float64(Core)
	if thousandths, ok := strings.CutSuffix(s, "m"); ok {
		number, scale = thousandths, 1
	}
	f, err := strconv.ParseFloat(number, 64)
	if err != nil || math.IsNaN(f) || math.IsInf(f, 0) {
		return 0, fmt.Errorf("%.80q is not a number of cpus", s)
	}
	if f < 0 || f*scale > 1e9 {
		return 0, fmt.Errorf("%.80s cpus is out of range (0 to 1000000)", s)
	}
	m := math.Round(f * scale)
	if m/scale != f { // an exact comparison works: a number with three decimal places gives the same float64 both ways
		return 0, fmt.Errorf("%.80s cpus is too precise: use at most three decimal places", s)
	}
	return CPUs(m), nil
}

// Cores returns c as a number of cores.
func (c CPUs) Cores() float64 { return float64(c) / float64(Core) }

// String returns the number of cores, such as "0.25".
func (c CPUs) String() string { return strconv.FormatFloat(c.Cores(), 'f', -1, 64) }

// MarshalJSON writes a number of cores.
func (c CPUs) MarshalJSON() ([]byte, error) { return []byte(c.String()), nil }

// UnmarshalJSON accepts a number of cores as a JSON number or string.
func (c *CPUs) UnmarshalJSON(b []byte) error {
	v, err := ParseCPUs(strings.Trim(string(b), `"`))
	if err != nil {
		return err
	}
	*c = v
	return nil
}

// Bytes is an amount of memory in bytes.
type Bytes int64

// ParseBytes parses an amount of memory as Docker does. All units are binary: "1k", "1KB" and
// "1KiB" are 1024 bytes, and so is "1Ki", as in Kubernetes. A number without a unit is bytes.
func ParseBytes(s string) (Bytes, error) {
	text := s
	if strings.HasSuffix(s, "i") {
		text += "B" // Docker reads "1KiB", but not "1Ki"
	}
	n, err := units.RAMInBytes(text)
	if err != nil || n < 0 || n > 1<<60 { // RAMInBytes does not check for overflow
		return 0, fmt.Errorf("%.80q is not an amount of memory (try 64MiB)", s)
	}
	return Bytes(n), nil
}

// String returns b with a binary unit, such as "64MiB".
func (b Bytes) String() string { return units.BytesSize(float64(b)) }

// UnmarshalJSON reads a whole number of bytes, or a string for [ParseBytes].
func (b *Bytes) UnmarshalJSON(data []byte) error {
	var v Bytes
	var err error
	if len(data) > 0 && data[0] == '"' {
		var s string
		if err = json.Unmarshal(data, &s); err == nil {
			v, err = ParseBytes(s)
		}
	} else {
		var n int64
		n, err = strconv.ParseInt(string(data), 10, 64)
		if err != nil {
			err = fmt.Errorf("%.80s is not a whole number of bytes (or write \"64MiB\")", data)
		}
		v = Bytes(n)
	}
	if err != nil {
		return err
	}
	*b = v
	return nil
}

// Duration is a length of time. In JSON it is a string such as "10s" or "1m30s".
type Duration time.Duration

// ParseDuration parses a duration such as "1m30s". In addition to the syntax of [time.ParseDuration], it accepts a leading number of days
// ("1d12h") and treats a number without a unit as seconds.
func ParseDuration(s string) (Duration, error) {
	text := s
	if days, rest, ok := strings.Cut(s, "d"); ok {
		if n, err := strconv.ParseFloat(days, 64); err == nil {
			text = strconv.FormatFloat(24*n, 'f', -1, 64) + "h" + rest
		}
	} else if _, err := strconv.ParseFloat(s, 64); err == nil {
		text += "s"
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0, fmt.Errorf("invalid duration %.80q (examples: \"10s\", \"1m30s\")", s)
	}
	return Duration(d), nil
}

// String returns d as time.Duration does, such as "1m30s".
func (d Duration) String() string { return time.Duration(d).String() }

// MarshalText writes d as String does.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText parses b with [ParseDuration].
func (d *Duration) UnmarshalText(b []byte) error {
	v, err := ParseDuration(string(b))
	if err != nil {
		return err
	}
	*d = v
	return nil
}

// UnmarshalJSON reads a string for [ParseDuration], or a number of seconds. A null changes nothing.
func (d *Duration) UnmarshalJSON(b []byte) error {
	s := string(b)
	if _, err := strconv.ParseFloat(s, 64); err != nil {
		if err := json.Unmarshal(b, &s); err != nil || string(b) == "null" {
			return err
		}
	}
	return d.UnmarshalText([]byte(s))
}

// Resources is an amount of CPU and memory. In the limits of a job, 0 means no limit.
type Resources struct {
	CPUs   CPUs  `json:"cpus"`
	Memory Bytes `json:"memory"`
}

// Add returns the sum of r and o.
func (r Resources) Add(o Resources) Resources {
	return Resources{CPUs: r.CPUs + o.CPUs, Memory: r.Memory + o.Memory}
}

// Sub returns r minus o, which may be negative.
func (r Resources) Sub(o Resources) Resources {
	return Resources{CPUs: r.CPUs - o.CPUs, Memory: r.Memory - o.Memory}
}

// Max returns the larger amount of CPU and the larger amount of memory of r and o.
func (r Resources) Max(o Resources) Resources {
	return Resources{CPUs: max(r.CPUs, o.CPUs), Memory: max(r.Memory, o.Memory)}
}

// Fits reports whether o has at least as much CPU and memory as r.
func (r Resources) Fits(o Resources) bool { return r.CPUs <= o.CPUs && r.Memory <= o.Memory }

// String returns r in human-readable form, such as "0.25 cpus, 64MiB".
func (r Resources) String() string { return r.CPUs.String() + " cpus, " + r.Memory.String() }

// ParseLabel parses "key=value". For "key" alone, the value is empty.
func ParseLabel(s string) (key, value string, err error) {
	key, value, _ = strings.Cut(s, "=")
	if key == "" {
		return "", "", errors.New("a label needs a key (key=value)")
	}
	if msg := checkLabel(key, value); msg != "" {
		return "", "", errors.New(msg)
	}
	return key, value, nil
}
