package year

import "testing"

func TestEmptyingMovesTheVolumesOfIdleJobs(t *testing.T) {
	for _, command := range []string{"orch node drain m2", "m2: orch leave"} {
		t.Run(command, func(t *testing.T) {
			inYear(t, setup{machines: 3}, func(y *year) {
				y.play(`
					orch node cordon m1 m3
					orch run --name a -v va:/va --copies 1 --copy-every 10s a:1
					orch run --name b -v vb:/vb b:1
					orch run --name c --type batch --restart no -v vc:/vc c:1 sleep 1
					orch run --name d --schedule "0 3 1 6 *" -v vd:/vd d:1 sleep 1
					orch restart d
					orch stop a
					orch scale b=0
					orch node resume m3`)
				y.wantHome("m2", "va", "vb", "vc", "vd")
				y.do("%s", command).want(0)
				y.wantHome("m3", "va", "vb", "vc", "vd")
				y.do("orch restart a").want(0)
			})
		})
	}
}

func TestEmptyingNamesTheDataThatStay(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.play(`
			orch run --name a -v va:/va --constraint node.hostname==m2 a:1
			orch stop a`)
		y.do("orch node drain m2").want(5, "volume va, used by job a", "constraint")
		y.do("orch node drain m2 --force --timeout 1s").want(0)
		y.do("m2: orch leave").want(5, "volume va, used by job a")
		y.do("m2: orch leave --force").want(0)
	})
}

// Scripts drain nodes on which a job has once written to a directory, and orch cannot move that.
func TestDirectoriesOfIdleJobsHoldNoNode(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.play(`
			orch run --name b -v $SRV/files:/files --constraint node.hostname==m2 b:1
			orch stop b`)
		y.do("orch node drain m2").want(0)
	})
}
