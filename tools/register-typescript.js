import { register } from 'node:module';

if (!process.features.typescript) register('./typescript-hooks.js', import.meta.url);
