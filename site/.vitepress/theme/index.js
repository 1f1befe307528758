import './style.css';

// The system's fonts load nothing.
export { default } from 'vitepress/theme-without-fonts';
