package identity

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// Files by which a clone of a machine is told from the machine.
const ( // Files that tell a cloned machine from the original.
	// cloneFile exists from when the agent has found its original running until a user deletes the file. Its first
	// line is the original's address.
	cloneFile = "clone"
	// hardwareFile has the Hardware on which the node last ran, separated by white space.
	hardwareFile = "hardware"
)

// CloneOf reports whether this directory was found to be a clone, and returns the address that the original had, or "" if that
// cannot be read.
func (d *Dir) CloneOf() (original string, clone bool) {
	b, err := os.ReadFile(d.File(cloneFile))
	line, _, _ := strings.Cut(string(b), "\n")
	if at, err := netip.ParseAddrPort(line); err == nil {
		original = at.String()
	}
	return original, !errors.Is(err, fs.ErrNotExist)
}

// SetCloneOf notes that the original of this directory runs at that address.
func (d *Dir) SetCloneOf(original string) error {
	text := original + "\nAn agent with the key of this node ran at that address. While this file exists, orch runs nothing here.\n"
	if err := atomicfile.Save(d.File(cloneFile), []byte(text)); err != nil {
		return fmt.Errorf("cannot mark this host as a clone: %w", err)
	}
	return nil
}

// Hardware identifies a machine by what a clone of its disk does not take along.
type Hardware struct {
	UUID string   // of the firmware; "" if there is none, or this user may not read it
	MACs []string // of the network interfaces
}

// dockerInterface matches the names of the interfaces that Docker makes. A clone may give them the same addresses.
var dockerInterface = regexp.MustCompile(`^(docker|br-|veth)`)

// ThisHardware returns what can be read of this machine.
func ThisHardware() (h Hardware) {
	uuid, _ := os.ReadFile("/sys/class/dmi/id/product_uuid")
	h.UUID = strings.TrimSpace(string(uuid))
	all, _ := net.Interfaces()
	for _, i := range all {
		if len(i.HardwareAddr) == 6 && !dockerInterface.MatchString(i.Name) {
			h.MACs = append(h.MACs, i.HardwareAddr.String())
		}
	}
	slices.Sort(h.MACs)
	return h
}

// Known reports whether anything is known of the machine.
func (h Hardware) Known() bool { return h.UUID != "" || len(h.MACs) > 0 }

// Differs reports whether two machines are known to be different ones: their UUIDs differ, or they have no interface in common.
func (h Hardware) Differs(o Hardware) bool {
	shared := slices.ContainsFunc(h.MACs, func(mac string) bool { return slices.Contains(o.MACs, mac) })
	otherUUID := h.UUID != "" && o.UUID != "" && h.UUID != o.UUID
	otherMACs := len(h.MACs) > 0 && len(o.MACs) > 0 && !shared
	return otherUUID || otherMACs
}

// Hardware returns what SetHardware has stored, as far as it can be read.
func (d *Dir) Hardware() (h Hardware) {
	b, _ := os.ReadFile(d.File(hardwareFile)) // earlier releases have left none
	for word := range strings.FieldsSeq(string(b)) {
		if mac, err := net.ParseMAC(word); err == nil {
			h.MACs = append(h.MACs, mac.String())
		} else {
			h.UUID = word
		}
	}
	return h
}

// SetHardware stores on which machine the node acts, unless that is stored already.
func (d *Dir) SetHardware(h Hardware) error {
	if old := d.Hardware(); old.UUID == h.UUID && slices.Equal(old.MACs, h.MACs) {
		return nil
	}
	if err := atomicfile.Save(d.File(hardwareFile), []byte(strings.Join(append([]string{h.UUID}, h.MACs...), "\n")+"\n")); err != nil {
		return fmt.Errorf("cannot store the hardware identity of this node: %w", err)
	}
	return nil
}
