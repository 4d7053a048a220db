name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: write # to publish the release

jobs:
  tests:
    uses: ./.github/workflows/weekly.yml
    permissions:
      contents: read

  publish:
    needs: tests
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: The tag matches the version in the source
        run: |
          if ! grep -qxF "var version = \"${GITHUB_REF_NAME#v}\"" cmd/orch/version.go; then
            echo "::error::the tag is $GITHUB_REF_NAME, but cmd/orch/version.go has: $(grep '^var version' cmd/orch/version.go)"
            exit 1
          fi
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
          check-latest: true # the newest patch has the security fixes
          cache: false # what is published is built from the source alone
      # This step also fails if it cannot reach the database of advisories.
      - run: make vuln
      - run: make dist
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          prerelease=false
          [[ $GITHUB_REF_NAME != *-* ]] || prerelease=true
          gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --prerelease="$prerelease" --title "orch ${GITHUB_REF_NAME#v}" \
            --notes "Before you upgrade, read the [changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/.github/CHANGELOG.md)."
