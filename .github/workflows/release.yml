# Builds the packages of a release, and their signed repository. A person publishes both, as CONTRIBUTING.md says.
# actionlint accepts this file, but it has not run on GitHub yet.
name: Release

on:
  push:
    # A prerelease must not reach the machines that follow the repository.
    tags: ["v*", "!v*-*"]

permissions:
  contents: read

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # The version of deploy/package/parts.json.
    container: node:26.15.1-bookworm
    # It has the secret SIGNING_KEY.
    environment: release
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - run: apt-get update && apt-get install -y --no-install-recommends apt-utils createrepo-c gh gnupg rpm
      - run: npm ci && npm run package
      - name: Fetch the last two releases, so that users can go back to them
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          mkdir dist/earlier
          published='map(select(.draft or .prerelease or .tag_name == env.GITHUB_REF_NAME | not))'
          tags=$(gh api "repos/$GITHUB_REPOSITORY/releases" --jq "$published | .[:2][].tag_name")
          for tag in $tags; do
            gh release download "$tag" --dir "dist/earlier/$tag" --pattern '*.deb' --pattern '*.rpm' --pattern SHA256SUMS
          done
      - name: Make the signed repository
        env:
          SIGNING_KEY: ${{ secrets.SIGNING_KEY }}
          FINGERPRINT: ${{ vars.SIGNING_KEY_FINGERPRINT }}
        run: |
          printenv SIGNING_KEY | gpg --batch --import
          find dist/packages dist/earlier -name SHA256SUMS -printf '%h\n' |
            xargs npm run repository -- --key "$FINGERPRINT" --out dist/repository
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: dist/packages
      - uses: actions/upload-artifact@v4
        with:
          name: repository
          path: dist/repository
