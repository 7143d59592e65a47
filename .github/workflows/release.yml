name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  tests:
    uses: ./.github/workflows/tests.yml

  release:
    needs: tests
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Check that the tag names this version
        run: |
          version=${GITHUB_REF_NAME#v}
          grep -F "project(warren VERSION $version " CMakeLists.txt
          grep -Fx "## $version" docs/changelog.md
          echo "VERSION=$version" >> "$GITHUB_ENV"
      - name: Build the package
        run: |
          docker run --rm -v "$PWD:/source" -w /source -e SOURCE_DATE_EPOCH="$(git log -1 --format=%ct)" debian:12 \
            deploy/package
      - name: Build the image
        run: |
          docker build -t "localhost/warren:$VERSION" -f deploy/container/Containerfile \
            --build-arg "PACKAGE=build/warren_${VERSION}_amd64.deb" .
          docker save -o "warren_${VERSION}_image.tar" "localhost/warren:$VERSION"
          gzip "warren_${VERSION}_image.tar"
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          gh release create "$GITHUB_REF_NAME" --draft --title "Warren $VERSION" \
            --notes "See the [changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/changelog.md)." \
            build/warren_*.deb warren_*_image.tar.gz
