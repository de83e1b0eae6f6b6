# More nodes than the three that checks need. nodeImage would name an image of the nodes here; otherwise it is that of --node-image, or kind's own.
serviceCIDR: 10.96.0.0/16
workers: 4
