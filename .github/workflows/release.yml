name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  tests:
    uses: ./.github/workflows/tests.yml

  packaged:
    uses: ./.github/workflows/tests.yml
    with:
      stage: packaged

  release:
    needs: [tests, packaged]
    runs-on: ubuntu-24.04
    timeout-minutes: 180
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
          grep -Fx "## $version" docs/reference/changelog.md
          echo "VERSION=$version" >> "$GITHUB_ENV"
      - name: Build the packages
        run: |
          SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
          export SOURCE_DATE_EPOCH
          docker run --rm -v "$PWD:/source" -w /source -e SOURCE_DATE_EPOCH debian:12 \
            sh -c 'deploy/package && deploy/package --portable'
          docker run --rm -v "$PWD:/source" -w /source -e SOURCE_DATE_EPOCH -e WARREN_BUILD_DIR=/source/build-13 debian:13 \
            deploy/package
          cp build-13/warren_*.deb "warren_${VERSION}_debian13_amd64.deb"
      - name: Build the image
        run: |
          docker build -t "localhost/warren:$VERSION" -f deploy/container/Containerfile \
            --build-arg "PACKAGE=build/warren_${VERSION}_amd64.deb" .
          docker save -o "warren_${VERSION}_image.tar" "localhost/warren:$VERSION"
          gzip "warren_${VERSION}_image.tar"
      - name: Start each package and the image
        run: |
          start() {
            docker run --rm -v "$PWD:/source:ro" -w /source "$1" sh -ec "$2
              rabbitmq-server &
              rabbitmqctl await_startup
              rabbitmqctl shutdown"
          }
          start debian:12 'apt-get update; apt-get install -y ./build/warren_*.deb'
          start debian:13 'apt-get update; apt-get install -y ./warren_*_debian13_amd64.deb'
          start almalinux:9 'dnf install -y ./build/warren-*.rpm'
          start alpine:3 'tar -xzf build/warren-*.tar.gz -C /usr/local --strip-components 1'
          docker run --detach --name broker --hostname broker "localhost/warren:$VERSION"
          docker exec broker rabbitmqctl await_startup
          docker rm --force broker
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          gh release create "$GITHUB_REF_NAME" --draft --title "Warren $VERSION" \
            --notes "See the [changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/reference/changelog.md)." \
            build/warren_*.deb warren_*.deb build/warren-*.tar.gz build/warren-*.rpm warren_*_image.tar.gz
