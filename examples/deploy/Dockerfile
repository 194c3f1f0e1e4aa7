# The image of a plain node. Build it in a folder that has the tarball of quorumlite in vendor:
#   docker build --tag quorumlite .
FROM node:24-slim
WORKDIR /opt/quorumlite
COPY vendor vendor
# A new Docker volume gets the owner of /data, so the node can write to it.
RUN npm install --ignore-scripts ./vendor/quorumlite-*.tgz \
  && npm cache clean --force \
  && install -d -o node -g node /data
ENV PATH=/opt/quorumlite/node_modules/.bin:$PATH
# The user is given as a number, since Kubernetes cannot check that a name is not root.
USER 1000:1000
EXPOSE 4100 4180
ENTRYPOINT ["quorumlite"]
