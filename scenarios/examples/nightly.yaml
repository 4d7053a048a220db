# A batch job that runs at 03:00 every night. To deploy it, run it once now, and read its output:
#
#   orch deploy -f nightly.yaml
#   orch restart -d nightly-report && orch wait --for complete nightly-report
#   orch logs nightly-report
#
# To remove it:
#
#   orch rm -p nightly
name: nightly
services:
  report:
    image: busybox:1.37
    command: [date, "+Report for %F"]
    x-orch-schedule: "0 3 * * *"
    x-orch-time-zone: Europe/Berlin
