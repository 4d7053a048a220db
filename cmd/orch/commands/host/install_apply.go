package host

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/machine"
	"github.com/exitae337/orchestergo/cmd/orch/internal/ssh"
)

// readyTimeout is how long an agent may take to be ready, and to see the others so.
const readyTimeout = time.Minute

// install executes the plans, and returns when all machines see each other as ready.
func (c *installCommand) install(ctx context.Context) error {
	if err := machine.Each(c.machines, func(m *machine.Machine) error { return c.start(ctx, m) }); err != nil {
		return err
	}
	if err := c.openNewCluster(ctx); err != nil {
		return err
	}
	for _, m := range c.machines {
		if m != c.seed && needsReadmission(m.Facts, c.seed.Facts) { // its agent may have been stopped when the plans were made
			c.plans[m] = plan{Join: true}
		}
	}
	if c.plans[c.entry].Join {
		if err := c.joinEntry(ctx); err != nil {
			return err
		}
	}
	ids := []api.NodeID{c.seed.Agent.Self.ID}
	for _, m := range c.machines {
		if c.plans[m].Join && m != c.entry {
			if err := c.join(ctx, m, c.entry); err != nil {
				return err
			}
		}
		ids = append(ids, m.Agent.Self.ID)
	}
	err := machine.Each(c.machines, func(m *machine.Machine) error {
		if err := m.AwaitUp(ctx, readyTimeout, ids...); err != nil {
			return m.Fail(err, "check orch nodes and journalctl -u orch on the host, then run orch install again")
		}
		m.Notef("node %s is %s", m.Agent.Self.Name, m.Agent.Self.Status)
		return nil
	})
	if err != nil {
		return err
	}
	if err := c.finishIsolation(ctx); err != nil {
		return err
	}
	return c.printResult()
}

// startScript gives a machine its unit and the settings in $lines, and starts the agent. If /var/lib/orch is a link to $linked,
// systemd would fail to set it up as the unit's state directory, and would not wait for the disk behind it.
const startScript = `set -e
if [ -n "$unit" ]; then
	"$orch" systemd >"$unit.new"
	sync "$unit.new"
	mv -f "$unit.new" "$unit"
fi
if [ -n "$lines" ]; then
	mkdir -p -m 700 "${file%/*}"
	(umask 077; { [ ! -f "$file" ] || sed -E -e "/^[[:space:]]*($keys)=/d" -e '$a\' "$file"; printf %s "$lines"; } >"$file.new")
	sync "$file.new"
	mv -f "$file.new" "$file"
fi
if [ -n "$linked" ]; then
	mkdir -p /etc/systemd/system/orch.service.d
	escaped=$(printf %s "$linked" | sed 's/%/%%/g')
	printf '[Unit]\nRequiresMountsFor="%s"\n[Service]\nStateDirectory=\n' "$escaped" >/etc/systemd/system/orch.service.d/linked-data.conf
fi
systemctl daemon-reload
systemctl enable --quiet orch
systemctl reset-failed orch 2>/dev/null || true
timeout 90 systemctl start orch
`

// start makes the agent of m run, also after a reboot, and returns when it is up.
func (c *installCommand) start(ctx context.Context, m *machine.Machine) error {
	const again = "fix the problem, then run orch install again"
	p := c.plans[m]
	if p.Send {
		if err := m.Send(ctx, c.programs[m], machine.ProgramPath); err != nil {
			return m.Fail(err, again)
		}
		m.Program = machine.ProgramPath
	}
	var unit, lines string
	var keys []string
	if p.Unit {
		unit = machine.UnitPath
	}
	for _, key := range slices.Sorted(maps.Keys(c.settings)) {
		if p.Start {
			keys, lines = append(keys, key), lines+key+"="+c.settings[key]+"\n"
		} else if m.Settings[key] != c.settings[key] {
			m.Warnf("%s was not applied because the agent is already running; set it in %s on the host and run: %s",
				key, machine.SettingsPath, m.ReloadCommand())
		}
	}
	m.Settings = effective(m.Facts, c.settings)
	if p.Start {
		m.Notef("starting the agent")
	}
	variables := machine.Assign("unit", unit, "file", machine.SettingsPath, "keys", strings.Join(keys, "|"), "lines", lines,
		"linked", m.LinkedDir)
	_, err := m.Run(ctx, m.Shell()+variables+startScript, nil)
	if err == nil {
		err = machine.Retry(ctx, readyTimeout, func() error {
			if err := m.AskAgent(ctx); err != nil || m != c.seed && isBanned(m.Facts) { // only a join makes a banned node ready
				return err
			}
			return m.Agent.CheckUp(m.Agent.Self.ID)
		})
	}
	if err != nil {
		return m.Fail(fmt.Errorf("the agent failed to start: %w%s", err, m.LastWords(ctx)), again)
	}
	return nil
}

// joinScript has the running agent join through $peer, with the token on standard input. The time is limited since orch join would
// become the agent if that had ended.
const joinScript = `unset ORCH_TOKEN_FILE
timeout 90 "$orch" join "$peer" --data-dir "$dir" --token-file - --join-timeout 30s
`

// joinEntry makes the entry a member. The seed may be behind NAT, so it calls the entry, whose own join waits for that.
func (c *installCommand) joinEntry(ctx context.Context) error {
	if err := c.join(ctx, c.seed, c.entry); err != nil { // a member goes on calling until it is answered
		return err
	}
	if err := c.join(ctx, c.entry, c.seed); err != nil {
		return err
	}
	if err := c.entry.AwaitUp(ctx, readyTimeout); err != nil {
		return c.entry.Fail(err, "check journalctl -u orch on the host, then run orch install again")
	}
	return nil
}

// join has the agent of m, which runs, join the seed's cluster at the machine through. That agent itself refuses if it has got a job
// meanwhile.
func (c *installCommand) join(ctx context.Context, m, through *machine.Machine) error {
	token, err := c.seed.Token(ctx)
	if err != nil {
		return c.seed.Fail(err, "run orch install again")
	}
	var failures []error
	for _, peer := range peersOf(through.Facts, m.Facts, c.settings) {
		m.Notef("joining %s at %s", through.Agent.Self.Name, peer)
		if _, err = m.Run(ctx, m.Shell()+machine.Assign("peer", peer)+joinScript, token); err == nil {
			return nil
		}
		failures = append(failures, err)
		if ctx.Err() != nil || errors.Is(err, ssh.ErrConnection) {
			break
		}
		_ = m.AwaitUp(ctx, readyTimeout) // it goes back to its own cluster; if not, the next join says so
	}
	return m.Fail(errors.Join(failures...), "fix the problem, then run orch install again")
}
