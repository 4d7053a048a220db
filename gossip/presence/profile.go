package presence

import (
	"fmt"
	"math"
	"time"

	"github.com/hashicorp/memberlist"
)

// Profile is a set of timings for failure detection.
type Profile string

// ProfileLAN is for hosts on a network. A death is known after about 6 s, and pauses of up to that
// length (a suspended machine, heavy swapping) are tolerated. ProfileFast is for clusters on one
// machine and for experiments. It takes about 1 s, sends more packets, and tolerates less.
const (
	ProfileLAN  Profile = "lan"
	ProfileFast Profile = "fast"
)

// Check returns an error if p is not a known profile.
func (p Profile) Check() error {
	if p == ProfileLAN || p == ProfileFast {
		return nil
	}
	return fmt.Errorf("unknown profile %q: use %q or %q", string(p), ProfileLAN, ProfileFast)
}

// DetectionTime returns how long it may take in a cluster of n nodes until all know from Serf that
// a node has died. On average the dead node is probed after 1.6 intervals, the probe takes one
// interval, and the suspicion lasts SuspicionMult × log10 n intervals. Half as much is added for
// the spread of the news and for machines under load.
func (p Profile) DetectionTime(n int) time.Duration {
	c := p.memberlist()
	probes := 2.6 + float64(c.SuspicionMult)*max(1, math.Log10(float64(max(n, 1))))
	return time.Duration(1.5 * probes * float64(c.ProbeInterval))
}

// memberlist returns the configuration of memberlist. Both profiles are based on its defaults for a
// LAN. Those for a single machine repeat messages too rarely, so that news can be lost for up to 20
// s.
func (p Profile) memberlist() *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	// With the default of 4, in a cluster of seven nodes about every thirtieth message misses one
	// node, which then learns of the change half a minute later.
	c.RetransmitMult = 8
	c.TCPTimeout = 5 * time.Second // also for joining: when many nodes start at once, all answer late

	// Compared with the default, this sends as many packets while there is news, and wakes the agent less often while there is none.
	c.GossipInterval = 500 * time.Millisecond
	c.GossipNodes = 7

	if p == ProfileFast {
		c.GossipNodes = 3
		c.ProbeInterval = 200 * time.Millisecond
		c.ProbeTimeout = 100 * time.Millisecond
		c.SuspicionMult = 3
		c.SuspicionMaxTimeoutMult = 2
		c.GossipInterval = 50 * time.Millisecond
		c.PushPullInterval = 10 * time.Second
	}
	c.Label = gossipLabel
	c.GossipVerifyIncoming = true
	c.GossipVerifyOutgoing = true
	c.EnableCompression = false // saves little, and a small message could expand to a huge one
	return c
}

// choose returns fast for ProfileFast, and lan otherwise.
func (p Profile) choose(fast, lan time.Duration) time.Duration {
	if p == ProfileFast {
		return fast
	}
	return lan
}

// broadcastTimeout is how long Serf waits until its own news is sent.
func (p Profile) broadcastTimeout() time.Duration { return p.choose(time.Second, 3*time.Second) }

// reconnectInterval is how often Serf itself tries to reach one of the failed members.
func (p Profile) reconnectInterval() time.Duration { return p.choose(2*time.Second, 5*time.Second) }

// redialCap is the longest backoff between two dials to a node in the peer book.
func (p Profile) redialCap() time.Duration { return p.choose(15*time.Second, time.Minute) }
