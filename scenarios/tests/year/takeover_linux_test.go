package year

import "testing"

func TestFailoverPassesOverANodeThatWouldNotBid(t *testing.T) {
	for unfit, fit := range map[string]string{"m2": "m3", "m3": "m2"} {
		t.Run(unfit, func(t *testing.T) {
			inYear(t, setup{machines: 3}, func(y *year) {
				y.do("orch volume create va --node m1")
				y.do("orch run --name a -v va:/va --copies 2 %s -p 5003:80 a:1", soon)
				y.do("orch run --name b -p 5003:80 --constraint node.hostname==%s b:1", unfit).want(0)
				y.wantCopies("va", 2)
				y.do("crash m1")
				y.wantOn("a", y.named(fit))
			})
		})
	}
}

func TestFailoverWaitsUntilTheOnlyCopyFits(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		to := y.runCopied(y.named("m1"))
		y.do("orch update a --constraint node.hostname==m1").want(0)
		y.do("crash m1")
		y.do("wait 2m")
		y.wantEventually("orch status", 6, "failover is blocked until")
		y.do("orch update a --constraint node.hostname!=m1 -d")
		y.wantOn("a", to)
	})
}
