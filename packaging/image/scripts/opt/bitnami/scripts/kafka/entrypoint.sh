#!/bin/sh
# Stands in for the entry points of other images, and for Bitnami's setup.sh. It is no link, so that a script that is
# mounted over one of them does not replace this image's entry point.
exec /etc/kafka/docker/entrypoint "$@"
