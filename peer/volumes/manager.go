package volumes

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/peer/volumes/aside"
	"github.com/exitae337/orchestergo/peer/volumes/migrate"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/peer/volumes/scrub"
	"github.com/exitae337/orchestergo/peer/volumes/trash"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

var errNoVolumes = errors.New("no driver on this node supports named volumes")

// An Alerter provides the cluster's alerts.
type Alerter interface {
	// Alerts lists the alerts.
	Alerts(ctx context.Context) ([]api.Alert, error)
	// Input returns the facts from which the alerts are computed.
	Input() alerts.Input
}

// A Manager manages the volumes of one node. It is safe for concurrent use.
type Manager struct {
	state   *state.State
	cfg     *state.Config      // shorthand for state.Config
	log     logrus.FieldLogger // shorthand for state.Log
	alerter Alerter
	tunnels *tunnel.Tunnel // may be nil in tests

	// canCopy is true if a driver gives access to the files of volumes, and tunnels to other nodes are available. Otherwise the other
	// fields of this block are nil.
	canCopy    bool
	engine     runtime.FilesDriver
	locks      *paths.Locks          // held by whoever changes a volume's directories
	migrator   *migrate.Migrator     // moves named volumes from and to other nodes
	replicator *replicate.Replicator // sends and receives copies of named volumes
	exporter   *replicate.Exporter   // writes volumes and snapshots as archives
	scrubber   *scrub.Scrubber       // verifies the copies on this node

	trash     *trash.Bin
	views     views
	mounted   atomic.Pointer[map[string]core.Mounted] // the core's Mounted, for readers outside its lock
	missing   atomic.Pointer[[]string]                // the node's disks that were not mounted at the last check
	inspector *inspector
	sizes     volumeSizes
	searches  searchState

	failedDeletions  failedDeletions
	installing       sync.Map // has the names of the volumes that are getting new data
	unsavedSnapshots sync.Map // the names of the volumes whose snapshots this node last failed to save, each with the time

	mountsMu     sync.Mutex // held while Mounted is written to disk; taken before the core
	engineMu     sync.Mutex // held while the id of the container engine is read or written; taken before the core
	warnOfFormer sync.Once  // makes MayJoin log its refusal only once
}

// New creates a node's Manager and registers its RPC handlers. The node's table must be open. Tests in virtual time may pass nil for
// tunnels.
func New(s *state.State, tunnels *tunnel.Tunnel, alerter Alerter) *Manager {
	files := s.DriverWith[runtime.FilesDriver]()
	m := &Manager{
		state:   s,
		cfg:     &s.Config,
		log:     s.Log,
		alerter: alerter,
		tunnels: tunnels,
		canCopy: files != nil && tunnels != nil,
	}
	if s.DriverWith[runtime.EngineRenamer]() != nil {
		s.Update(func(c *core.Core) { c.EngineCheck.EnableComparisons() })
	}

	roomAt := disk.RoomAt
	if m.cfg.RoomAt != nil {
		roomAt = m.cfg.RoomAt
	}
	m.trash = trash.Open(trash.Config{
		Dir:    filepath.Join(m.cfg.Dir.Path, "deleted"),
		Node:   s.ID.Short(),
		Room:   roomAt,
		Notify: m.announce,
		Log:    m.log,

		VolumeFiles: func(ctx context.Context, name string) (runtime.VolumeFiles, error) {
			if files == nil {
				return runtime.VolumeFiles{}, errNoVolumes
			}
			return files.VolumeFiles(ctx, name)
		},
	})
	m.inspector = m.newInspector()
	m.loadMounts()
	if m.canCopy {
		m.setUpTransfers(diskGuard{FilesDriver: files, state: s}, tunnels)
		m.exporter = replicate.NewExporter(m.replicator, filepath.Join(m.cfg.Dir.Path, "exports"), roomAt)
	}
	if tunnels != nil {
		m.handleArchiveStreams()
	}

	m.registerHandlers()
	return m
}

// setUpTransfers sets up the replication, migration and verification of named volumes, and starts accepting volume data from other nodes.
func (m *Manager) setUpTransfers(driver runtime.FilesDriver, tunnels *tunnel.Tunnel) {
	engine := paths.Recovering{FilesDriver: driver}
	locks := &paths.Locks{}
	m.engine = engine
	m.locks = locks
	saver := &aside.Saver{Engine: engine, Name: m.divergedName, Record: m.recordDiverged, Notify: m.announce}

	m.replicator = replicate.Open(replicate.Config{
		Engine:      engine,
		Freezer:     m.state.DriverWith[runtime.Freezer](),
		Tunnel:      tunnels,
		Prepare:     m.prepareForData,
		Accepts:     m.acceptsCopy,
		Locks:       locks,
		Log:         m.log,
		Aside:       saver,
		Trash:       m.trash,
		TrashEntry:  m.trashEntry,
		VolumeInfo:  m.volumeInfo,
		Notify:      m.announce,
		ReportFault: m.noteFault,
		Now:         m.cfg.Now,
		Dir:         filepath.Join(m.cfg.Dir.Path, "copies"),

		KeepSnapshots: m.keepSnapshotsInFailover,
	})

	m.migrator = migrate.Open(migrate.Config{
		Dir:            filepath.Join(m.cfg.Dir.Path, "carried"),
		Engine:         engine,
		Tunnel:         tunnels,
		Prepare:        m.prepareForData,
		IsBeingRemoved: m.isRemoved,
		Locks:          locks,
		MayReplace:     m.checkReplaceable,
		Aside:          saver,
		Log:            m.log,
		Trash:          m.trash,
		SetAsideCopy:   m.replicator.SetAsideCopy,
		MovedAwayAt:    func(name string) time.Time { return m.volumeInfo(name).TasksLeftAt },
	})

	m.scrubber = scrub.New(scrub.Config{
		Volumes:      func() []string { return slices.Concat(volumes.OwnCopies(m.state.View())...) },
		Verify:       m.verifyAndReport,
		LastVerified: m.replicator.Verified,
		Check:        m.replicator.Check,
		Update:       m.askForUpdate,
		Log:          m.log,
	})
}

// registerHandlers registers the RPC handlers for volume operations.
func (m *Manager) registerHandlers() {
	e := m.state.RPC
	rpc.Announce.Handle(e, m.serveAnnounce)
	rpc.CompareEngine.Handle(e, m.serveCompareEngine)
	rpc.RequestLeases.Handle(e, m.serveLeaseRequests)
	rpc.CopyState.Handle(e, m.serveCopyState)
	rpc.ListCopies.Handle(e, m.serveListCopies)
	rpc.VolumeSizes.Handle(e, m.serveVolumeSizes)
	rpc.ListSnapshots.Handle(e, m.serveListSnapshots)
	rpc.ReplicateNow.Handle(e, m.serveReplicateNow)
	rpc.Promote.Handle(e, m.servePromote)
	rpc.Verify.HandleStream(e, m.serveVerify)
	rpc.CheckVolumes.Handle(e, m.serveCheckVolumes)
	rpc.CreateVolume.Handle(e, m.serveCreateVolume)
	rpc.RestoreVolume.Handle(e, m.serveRestoreVolume)
	rpc.CopyOrigin.Handle(e, m.serveCopyOrigin)
	rpc.CheckDiverged.Handle(e, m.serveCheckDiverged)
	rpc.SearchVolumes.Handle(e, m.serveSearch)
	rpc.ShareFinds.Handle(e, m.serveShareFinds)
	rpc.FindVolumes.Handle(e, m.serveFindVolumes)
	rpc.TaskVolumes.Handle(e, m.serveTaskVolumes)
	rpc.RemoveTaskVolume.Handle(e, m.serveRemoveTaskVolume)
	rpc.PlanDeletion.Handle(e, m.servePlanDeletion)
	rpc.ListDeleted.HandleStream(e, m.serveListDeleted)
	rpc.RestoreDeleted.Handle(e, m.serveRestoreDeleted)
	rpc.PurgeDeleted.Handle(e, m.servePurgeDeleted)
	rpc.SaveSnapshots.Handle(e, m.serveSaveSnapshots)
}

// Run does the manager's background work until ctx is done. It detects cloned engines, inspects volumes, verifies copies, and removes the
// snapshots that tasks no longer read and the deleted data that has expired. It always returns nil.
func (m *Manager) Run(ctx context.Context) error {
	var work sync.WaitGroup
	work.Go(func() { m.watchEngine(ctx) })
	work.Go(func() { m.trash.Run(ctx) })
	work.Go(func() { m.inspector.run(ctx, m.state.View) })
	if m.canCopy {
		work.Go(func() { m.watchViews(ctx) })
		work.Go(func() { m.finishImports(ctx) })
		work.Go(m.exporter.RemoveLeftovers)
		work.Go(func() { m.scrubber.Run(ctx) })
	}
	work.Wait()
	return nil
}

// Close releases the manager's resources. Call it after the flows have stopped, and before the tunnels close. It is safe to call more than
// once.
func (m *Manager) Close() {
	if m.canCopy {
		m.replicator.Close()
	}
}
