package alerts

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/autoscale"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Encoded is the wire format of a [Fact]. Other releases parse these strings, so the encodings must not change. A fact of an unknown kind
// stays in this form and produces no alert.
type Encoded struct {
	Kind    api.AlertKind `json:"kind"`
	Subject string        `json:"subject,omitempty"` // distinguishes a node's facts of the same kind
	Detail  string        `json:"detail,omitempty"`
	Cause   string        `json:"cause,omitempty"`
}

// causeStuck marks a [Crash] in which a stuck agent terminated itself.
const causeStuck = "stuck"

// foundDetail is the detail format of [FoundData]: the incarnation, whether it is only a copy, and the last change in Unix seconds or 0.
const foundDetail = "%d %t %d"

// leftDetail is the detail of [LeftData]: the job, incarnation and number of the slot, Unix ms, and the path.
const leftDetail = "%s %d %d %d %q"

// uncopiedDetail is the detail of [UncopiedData]: the job, the number of the slot, and the path.
const uncopiedDetail = "%s %d %q"

func (e Encoded) encode() Encoded { return e }

func (f WrongClock) encode() Encoded {
	return Encoded{Kind: api.AlertClockOff, Detail: wholeMinutes(f.Off)}
}

func (FullTable) encode() Encoded {
	return Encoded{Kind: api.AlertTableFull}
}

func (f LowMemory) encode() Encoded {
	return Encoded{Kind: api.AlertMemoryLow, Detail: fmt.Sprintf("%d/%d %s", f.Free, f.Size, f.Users)}
}

func (f LowDisk) encode() Encoded {
	d := world.Disk{Free: int64(f.Free), Size: int64(f.Size)}
	return Encoded{Kind: api.AlertDiskLow, Subject: f.Dir, Detail: world.EncodeDisk(d, f.Shortage)}
}

func (f Crash) encode() Encoded {
	e := Encoded{Kind: api.AlertAgentCrashed, Subject: strconv.FormatInt(f.At.UnixMilli(), 10), Detail: f.Trace}
	if f.Stuck {
		e.Cause = causeStuck
	}
	return e
}

func (FailedReload) encode() Encoded {
	return Encoded{Kind: api.AlertReloadFailed}
}

func (f QuarantinedJobs) encode() Encoded {
	return Encoded{Kind: api.AlertJobsSetAside, Detail: f.Jobs}
}

func (f UnfilteredJobs) encode() Encoded {
	return Encoded{Kind: api.AlertNotIsolated, Detail: f.Jobs}
}

func (f OffNetworkJobs) encode() Encoded {
	return Encoded{Kind: api.AlertNoTaskNetwork, Detail: f.Jobs}
}

func (f OverCapacity) encode() Encoded {
	return Encoded{Kind: api.AlertOverCapacity, Detail: f.Reserved + "/" + f.Capacity}
}

func (f UnlimitedMemory) encode() Encoded {
	return Encoded{Kind: api.AlertNoMemoryLimit, Detail: f.Jobs}
}

func (f ClosedPort) encode() Encoded {
	return Encoded{Kind: api.AlertPortClosed, Subject: f.Job + "/" + strconv.Itoa(f.Port), Detail: f.Why}
}

func (f BrokenLink) encode() Encoded {
	return Encoded{Kind: api.AlertNodeCutOff, Subject: string(f.To), Detail: f.Boot}
}

func (f NarrowPath) encode() Encoded {
	return Encoded{Kind: api.AlertPathMTU, Subject: string(f.To)}
}

func (f RouteList) encode() Encoded {
	return Encoded{Kind: api.AlertOnlyRelay, Subject: f.Name + " " + strings.Join(f.ShortIDs, " ")}
}

func (MixedVersions) encode() Encoded {
	return Encoded{Kind: api.AlertVersionsVary}
}

func (f OldCopy) encode() Encoded {
	detail := ""
	if !f.Snapshot.IsZero() {
		detail = f.Snapshot.UTC().Format(time.RFC3339)
	}
	return Encoded{Kind: api.AlertCopyOld, Subject: f.Volume, Detail: detail}
}

func (f DamagedCopy) encode() Encoded {
	return Encoded{Kind: api.AlertCopyDamaged, Subject: f.Volume}
}

func (f BlockedCopy) encode() Encoded {
	return Encoded{Kind: api.AlertCopyBlocked, Subject: f.Volume, Detail: f.Container}
}

func (f LeftData) encode() Encoded {
	detail := fmt.Sprintf(leftDetail, f.Slot.Job, f.Slot.Incarnation, f.Slot.Slot, f.CreatedAt.UnixMilli(), f.Path)
	return Encoded{Kind: api.AlertDataLeft, Subject: f.Volume, Detail: detail}
}

func (f UncopiedData) encode() Encoded {
	return Encoded{Kind: api.AlertDataNotCopied, Subject: f.Volume, Detail: fmt.Sprintf(uncopiedDetail, f.Job, f.Slot, f.Path)}
}

func (f LostVolume) encode() Encoded {
	return Encoded{Kind: api.AlertCopyMissing, Subject: f.Volume}
}

func (f UndeletedData) encode() Encoded {
	return Encoded{Kind: api.AlertDeleteFailed, Subject: f.Volume, Detail: f.Why}
}

func (f FoundData) encode() Encoded {
	detail := fmt.Sprintf(foundDetail, f.Incarnation, f.Copy, max(f.Changed.Unix(), 0))
	return Encoded{Kind: api.AlertDataFound, Subject: f.Volume, Detail: detail}
}

func (f MissingImage) encode() Encoded {
	return Encoded{Kind: api.AlertImageMissing, Subject: f.Image}
}

func (f UncopiedImage) encode() Encoded {
	return Encoded{Kind: api.AlertImageNotCopied, Subject: f.Job, Detail: string(f.To)}
}

func (f VersionConflict) encode() Encoded {
	return Encoded{Kind: api.AlertVersionConflict, Subject: string(f.Node), Detail: f.Why}
}

func (f UnreadableJobs) encode() Encoded {
	return Encoded{Kind: api.AlertJobsUnreadable, Detail: f.Jobs}
}

func (OtherSecret) encode() Encoded {
	return Encoded{Kind: api.AlertOtherSecret}
}

func (f RefusedConnections) encode() Encoded {
	return Encoded{Kind: api.AlertConnectionsRefused, Subject: f.Service}
}

func (f FailingRequests) encode() Encoded {
	return Encoded{Kind: api.AlertDomainFailing, Subject: f.Job}
}

func (f FailingTask) encode() Encoded {
	return Encoded{Kind: api.AlertTaskUnhealthy, Subject: f.Attempt}
}

func (f StuckScaling) encode() Encoded {
	return Encoded{Kind: api.AlertAutoscaleStuck, Subject: f.Job, Detail: string(f.Obstacle)}
}

func (f HeldAddress) encode() Encoded {
	return Encoded{Kind: api.AlertAddressUnheld, Subject: f.Address}
}

func (f ContestedAddress) encode() Encoded {
	return Encoded{Kind: api.AlertAddressConflict, Subject: f.Address, Detail: f.MAC}
}

func (HasClients) encode() Encoded {
	return Encoded{Kind: api.AlertNodeAway}
}

func (f SecondInstance) encode() Encoded {
	return Encoded{Kind: api.AlertTaskTwice, Subject: f.Job + "/" + strconv.Itoa(f.Slot)}
}

// wholeMinutes rounds a duration to minutes and formats it like "1h2m".
func wholeMinutes(d time.Duration) string {
	return strings.TrimSuffix(d.Round(time.Minute).String(), "0s")
}

// decode returns the typed fact, or the encoded value itself if its kind is unknown.
func (e Encoded) decode() Fact {
	if decode := decoders[e.Kind]; decode != nil {
		return decode(e)
	}
	return e
}

// decoders holds the inverse of encode for each kind. A number that cannot be parsed decodes as zero, because an alert without the number
// is better than no alert.
var decoders = map[api.AlertKind]func(Encoded) Fact{
	api.AlertAddressUnheld:      func(e Encoded) Fact { return HeldAddress{e.Subject} },
	api.AlertAddressConflict:    func(e Encoded) Fact { return ContestedAddress{e.Subject, e.Detail} },
	api.AlertTableFull:          func(Encoded) Fact { return FullTable{} },
	api.AlertReloadFailed:       func(Encoded) Fact { return FailedReload{} },
	api.AlertJobsSetAside:       func(e Encoded) Fact { return QuarantinedJobs{e.Detail} },
	api.AlertNotIsolated:        func(e Encoded) Fact { return UnfilteredJobs{e.Detail} },
	api.AlertNoMemoryLimit:      func(e Encoded) Fact { return UnlimitedMemory{e.Detail} },
	api.AlertNoTaskNetwork:      func(e Encoded) Fact { return OffNetworkJobs{e.Detail} },
	api.AlertNodeCutOff:         func(e Encoded) Fact { return BrokenLink{api.NodeID(e.Subject), e.Detail} },
	api.AlertPathMTU:            func(e Encoded) Fact { return NarrowPath{api.NodeID(e.Subject)} },
	api.AlertVersionsVary:       func(Encoded) Fact { return MixedVersions{} },
	api.AlertCopyDamaged:        func(e Encoded) Fact { return DamagedCopy{e.Subject} },
	api.AlertCopyBlocked:        func(e Encoded) Fact { return BlockedCopy{e.Subject, e.Detail} },
	api.AlertCopyMissing:        func(e Encoded) Fact { return LostVolume{e.Subject} },
	api.AlertDeleteFailed:       func(e Encoded) Fact { return UndeletedData{e.Subject, e.Detail} },
	api.AlertImageMissing:       func(e Encoded) Fact { return MissingImage{e.Subject} },
	api.AlertVersionConflict:    func(e Encoded) Fact { return VersionConflict{api.NodeID(e.Subject), e.Detail} },
	api.AlertJobsUnreadable:     func(e Encoded) Fact { return UnreadableJobs{e.Detail} },
	api.AlertOtherSecret:        func(Encoded) Fact { return OtherSecret{} },
	api.AlertConnectionsRefused: func(e Encoded) Fact { return RefusedConnections{e.Subject} },
	api.AlertDomainFailing:      func(e Encoded) Fact { return FailingRequests{e.Subject} },
	api.AlertTaskUnhealthy:      func(e Encoded) Fact { return FailingTask{e.Subject} },
	api.AlertAutoscaleStuck:     func(e Encoded) Fact { return StuckScaling{e.Subject, autoscale.Obstacle(e.Detail)} },
	api.AlertNodeAway:           func(Encoded) Fact { return HasClients{} },
	api.AlertImageNotCopied:     func(e Encoded) Fact { return UncopiedImage{e.Subject, api.NodeID(e.Detail)} },
	kindFinishing:               decodeFinishing,
	api.AlertTaskTwice: func(e Encoded) Fact {
		job, number, _ := strings.Cut(e.Subject, "/")
		slot, _ := strconv.Atoi(number)
		return SecondInstance{job, slot}
	},
	api.AlertOverCapacity: func(e Encoded) Fact {
		reserved, capacity, _ := strings.Cut(e.Detail, "/")
		return OverCapacity{reserved, capacity}
	},
	api.AlertClockOff: func(e Encoded) Fact {
		off, _ := time.ParseDuration(e.Detail)
		return WrongClock{off}
	},
	api.AlertMemoryLow: func(e Encoded) Fact {
		figures, users, _ := strings.Cut(e.Detail, " ")
		f := LowMemory{Users: users}
		_, _ = fmt.Sscanf(figures, "%d/%d", &f.Free, &f.Size)
		return f
	},
	api.AlertDiskLow: func(e Encoded) Fact {
		free, size, lacks := world.DecodeDisk(e.Detail)
		return LowDisk{e.Subject, free, size, lacks}
	},
	api.AlertAgentCrashed: func(e Encoded) Fact {
		ms, err := strconv.ParseInt(e.Subject, 10, 64)
		if err != nil || ms <= 0 { // an alert without a valid time could not be dismissed
			return e
		}
		return Crash{At: time.UnixMilli(ms), Trace: e.Detail, Stuck: e.Cause == causeStuck}
	},
	api.AlertPortClosed: func(e Encoded) Fact {
		job, number, _ := strings.Cut(e.Subject, "/")
		port, _ := strconv.Atoi(number)
		return ClosedPort{job, port, e.Detail}
	},
	api.AlertOnlyRelay: func(e Encoded) Fact {
		name, ids, _ := strings.Cut(e.Subject, " ")
		return RouteList{name, strings.Fields(ids)}
	},
	api.AlertCopyOld: func(e Encoded) Fact {
		snapshot, _ := time.Parse(time.RFC3339, e.Detail)
		return OldCopy{e.Subject, snapshot}
	},
	api.AlertDataLeft: func(e Encoded) Fact {
		f := LeftData{Volume: e.Subject}
		var made int64
		_, _ = fmt.Sscanf(e.Detail, leftDetail, &f.Slot.Job, &f.Slot.Incarnation, &f.Slot.Slot, &made, &f.Path)
		f.CreatedAt = time.UnixMilli(made)
		return f
	},
	api.AlertDataNotCopied: func(e Encoded) Fact {
		f := UncopiedData{Volume: e.Subject}
		_, _ = fmt.Sscanf(e.Detail, uncopiedDetail, &f.Job, &f.Slot, &f.Path)
		return f
	},
	api.AlertDataFound: func(e Encoded) Fact {
		f := FoundData{Volume: e.Subject}
		var changed int64
		_, _ = fmt.Sscanf(e.Detail, foundDetail, &f.Incarnation, &f.Copy, &changed)
		if changed > 0 {
			f.Changed = time.Unix(changed, 0)
		}
		return f
	},
}
