# All programs of mendfs. docker-compose.yml starts a cluster of them.
FROM debian:12-slim AS build
# Debian's compiler and CMake are too old (docs/operating/install.md#get-the-build-tools).
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
RUN apt-get update -q \
  && apt-get install -q -y --no-install-recommends ca-certificates \
  && micromamba create -y -p /opt/mendfs-gcc -c conda-forge gxx_impl_linux-64=16 \
  && micromamba create -y -p /opt/mendfs-tools -c conda-forge cmake=4.4 \
  && ln -s /opt/mendfs-tools/bin/cmake /usr/local/bin/
ENV CXX="/opt/mendfs-gcc/bin/x86_64-conda-linux-gnu-g++ --sysroot=/"
COPY . /src
RUN /src/scripts/package --output /package

FROM debian:12-slim
COPY --from=build /package/mendfs_*.deb /package/
RUN apt-get update -q \
  && apt-get install -q -y --no-install-recommends /package/mendfs_*.deb \
  && rm -rf /package /var/lib/apt/lists/* \
  && install -d -o mendfs -g mendfs /data
USER mendfs
WORKDIR /data
VOLUME /data
