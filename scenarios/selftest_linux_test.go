package scenarios_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"
)

// This file breaks the disks and task networks of Docker hosts. The tests of package peer check the
// timing and the exceptions in virtual time.

const (
	detachContainers = "for port in $(ip -o link | grep ' master ' | cut -d' ' -f2 | cut -d@ -f1); do " +
		"ip link set $port nomaster; done"
	visitSite = "timeout 0.5 bash -c 'head -c 4 </dev/tcp/127.0.0.1/8080' | grep site"

	// onLoopDisk guards a command that must never reach a file system of the real host.
	onLoopDisk = "findmnt -no SOURCE --mountpoint /run/disk | grep -q ^/dev/loop && "
)

// siteOnSecond starts machines, and a site and a lone worker on the second. Before its agent starts,
// the last machine is passed to prepare.
func siteOnSecond(ctx context.Context, t testing.TB, count int, prepare func(*machine)) (all []*machine) {
	t.Helper()
	net := newNetwork(t)
	for i := 1; i <= count; i++ {
		m := net.machine(fmt.Sprint("m", i), fmt.Sprintf("192.0.2.%d/24", i))
		if i == count {
			prepare(m)
		}
		haveImage(t, m.Host(), "tiny:1")
		m.agent(ctx, "orch start")
		all = append(all, m)
	}

	first := all[0]
	all[1].mustJoin(ctx, first, "192.0.2.1")
	first.must("orch node cordon m1")
	first.must("orch run --name site --pull never --ingress 8080:80 tiny:1 who 80")
	first.must("orch run --name worker --pull never tiny:1 sleep")
	first.must("orch node resume m1")
	for _, m := range all[2:] {
		m.mustJoin(ctx, first, "192.0.2.1")
	}
	first.servesSite(ctx)
	return all
}

// succeeds repeats a command line until it exits with 0.
func (m *machine) succeeds(ctx context.Context, line string) {
	m.t.Helper()
	pollCommand(ctx, m.t, m.name+"$ "+line, 2*engineTime, func(ctx context.Context) error { return m.shell(ctx, line).Run() })
}

// servesSite waits until the site answers at m. Unlike succeeds, it does not pause after a slow try.
func (m *machine) servesSite(ctx context.Context) {
	m.t.Helper()
	eventually(ctx, m.t, m.name+" serves the site", engineTime, func(ctx context.Context) error { return m.shell(ctx, visitSite).Run() })
}

// useLoopDisk puts the data of orch and Docker on a file system of their own.
func (m *machine) useLoopDisk() {
	m.t.Helper()
	dataRoot := strings.TrimSpace(m.types(m.t.Context(), "docker info --format '{{.DockerRootDir}}'").stdout)
	m.Stop()
	m.must("truncate -s 2G /var/lib/disk && mkfs.ext4 -q /var/lib/disk && mkdir /run/disk && mount -o loop /var/lib/disk /run/disk")
	m.t.Cleanup(func() { m.types(context.Background(), onLoopDisk+"fsfreeze --unfreeze /run/disk") }) // it is unmounted with the machine
	m.must("mkdir -m 700 /run/disk/orch /run/disk/docker /var/lib/orch")
	m.must("mount --bind /run/disk/orch /var/lib/orch && mount --bind /run/disk/docker " + dataRoot)
	m.Start()
}

// BenchmarkSelfTest measures how long tasks take to leave a node with a fault, and alerts to appear.
func BenchmarkSelfTest(b *testing.B) {
	b.Run("network", func(b *testing.B) {
		ctx := b.Context()
		all := siteOnSecond(ctx, b, 2, func(*machine) {})
		time.Sleep(10 * time.Second) // a network must have worked before it can fail

		began := time.Now()
		all[1].must(detachContainers)
		all[0].servesSite(ctx)
		b.ReportMetric(time.Since(began).Seconds(), "s-site")
		all[0].succeeds(ctx, "orch status | grep 'm2 have lost their network'")
		b.ReportMetric(time.Since(began).Seconds(), "s-alert")

		// Follow the alert's advice.
		all[1].Stop()
		all[1].Start()
		all[0].must("orch update site --constraint node.name==m2")
		all[0].succeeds(ctx, "! docker ps -q --filter label=orch.job=site | grep .")
		all[0].servesSite(ctx)
	})

	b.Run("hung disk", func(b *testing.B) {
		ctx := b.Context()
		all := siteOnSecond(ctx, b, 3, (*machine).useLoopDisk)

		began := time.Now()
		all[2].must(onLoopDisk + "fsfreeze --freeze /run/disk")
		all[0].must("orch run --name other --pull never --constraint node.name==m1 tiny:1 who 80")
		all[0].succeeds(ctx, "orch status | grep 'disk of node m3 is not responding'")
		b.ReportMetric(time.Since(began).Seconds(), "s-alert")

		began = time.Now()
		all[1].must("ip link set eth0 down")
		all[0].servesSite(ctx)
		b.ReportMetric(time.Since(began).Seconds(), "s-site")
		all[2].servesSite(ctx)

		all[2].must(onLoopDisk + "fsfreeze --unfreeze /run/disk")
		all[0].succeeds(ctx, "! orch status | grep 'disk of node m3'")
		all[0].must("orch run --name later --pull never --constraint node.name==m3 tiny:1 sleep")
	})

	b.Run("read-only disk", func(b *testing.B) {
		ctx := b.Context()
		all := siteOnSecond(ctx, b, 2, (*machine).useLoopDisk)
		worker := all[1].types(ctx, "docker inspect --format '{{.State.Pid}}' $(docker ps -q --filter label=orch.job=worker)").stdout

		began := time.Now()
		all[1].must(onLoopDisk + "mount -o remount,abort /run/disk")
		all[0].succeeds(ctx, "orch status | grep 'disk of node m2 rejects writes'")
		b.ReportMetric(time.Since(began).Seconds(), "s-alert")
		for _, job := range []string{"site", "worker"} {
			all[0].succeeds(ctx, "docker ps -q --filter label=orch.job="+job+" | grep .")
			b.ReportMetric(time.Since(began).Seconds(), "s-"+job)
		}
		all[1].must("test ! -e /proc/" + worker)
		all[0].servesSite(ctx)
	})
}
