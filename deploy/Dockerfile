# In the root of the repository: docker build -f deploy/Dockerfile -t slct:0.6.0 .
FROM node:26-slim AS build
WORKDIR /build
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts
COPY . .
RUN npm run prepare && npm pack --ignore-scripts && tar -xzf slct-*.tgz && cp package-lock.json package/
WORKDIR /build/package
# The package of AWS, which finds a role, is optional elsewhere. All versions stay those of the lockfile.
RUN aws=@aws-sdk/credential-provider-node && npm pkg set "dependencies[$aws]=*" \
  && npm pkg delete devDependencies "peerDependencies[$aws]" "peerDependenciesMeta[$aws]" \
  && npm install --omit=dev --ignore-scripts && chmod +x dist/src/main.js

FROM node:26-slim
COPY --from=build /build/package /opt/slct
RUN ln -s /opt/slct/dist/src/main.js /usr/local/bin/slct && install -d -o 10001 -g 10001 -m 700 /var/lib/slct
USER 10001:10001
# The node listens on all addresses, so it starts only with the tokens and the peer key of `slct init`, or with --open.
ENV SLCT_DATA_DIR=/var/lib/slct SLCT_HOST=::
# The allocator returns large blocks to the system.
ENV MALLOC_MMAP_THRESHOLD_=131072
VOLUME /var/lib/slct
EXPOSE 8081 7001
# It does not ask /readyz: a node without a leader needs the other nodes, not a restart.
# It follows the node's variables, also to HTTPS. It sends no secret, so it does not verify the certificate.
HEALTHCHECK --interval=10s --start-period=60s \
  CMD ["node", "-e", "const { SLCT_TLS_CERT, SLCT_HOST = '127.0.0.1', SLCT_PORT = 8081 } = process.env; require(SLCT_TLS_CERT ? 'https' : 'http').get({ host: SLCT_HOST.replace(/[[\\]]/g, '').replace(/^::$/, '127.0.0.1'), port: SLCT_PORT, path: '/healthz', rejectUnauthorized: false }, ({ statusCode }) => process.exit(statusCode === 200 ? 0 : 1))"]
ENTRYPOINT ["slct"]
CMD ["serve"]
