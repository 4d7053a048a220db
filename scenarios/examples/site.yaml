# A WordPress site with its database. To deploy it, choose a password:
#
#   DB_PASSWORD=change-me orch deploy -f site.yaml
#
# Then open http://127.0.0.1:8000 on a node. To remove the site and its data:
#
#   orch rm -p site --volumes
name: site
services:
  web:
    image: wordpress:6
    restart: always
    # The first visitor becomes the administrator. Remove 127.0.0.1 only after you have set up the site.
    ports: ["127.0.0.1:8000:80"]
    environment:
      WORDPRESS_DB_HOST: db    # a service's name works on every node
      WORDPRESS_DB_NAME: site
      WORDPRESS_DB_USER: site
      WORDPRESS_DB_PASSWORD: ${DB_PASSWORD:?choose a password}
    volumes: ["files:/var/www/html"]
    depends_on: [db]
  db:
    image: mariadb:11
    restart: always
    environment:
      MARIADB_DATABASE: site
      MARIADB_USER: site
      MARIADB_PASSWORD: ${DB_PASSWORD:?choose a password}
      MARIADB_RANDOM_ROOT_PASSWORD: "1"
    volumes: ["data:/var/lib/mysql"]
# Each volume is on one node. For failover in a cluster of three or more hosts, give each "x-orch-copies: 1".
volumes:
  files:
  data:
