FROM localhost/debian
COPY root /
RUN echo 'redis:x:999:999::/data:/bin/sh' >>/etc/passwd && echo 'redis:x:999:' >>/etc/group \
    && install -d -o redis -g redis /data
VOLUME /data
WORKDIR /data
COPY --chmod=755 entrypoint.sh /usr/bin/
ENTRYPOINT ["entrypoint.sh"]
EXPOSE 6379
CMD ["redis-server"]
